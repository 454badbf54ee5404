using System.Buffers;
using System.Diagnostics.CodeAnalysis;

namespace Kv.Persistence.GarbageCollection;

/// <summary>The process's shared array pools. Tests replace them with pools that check every rent and return.</summary>
/// <remarks>
/// An array that is returned twice gets two users, who then read and send each other's bytes. So a pooled array has one owner at all times: the owner rents
/// before it changes its state, and forgets an array before it returns it, because both calls can fail for lack of memory.
/// </remarks>
internal static class Pool
{
    /// <summary>An <see cref="AppContext"/> switch that tests set before the first rent.</summary>
    public const string ReplacedSwitch = "Kv.ReplacesPools";

    /// <summary>The <see cref="AppContext"/> data of a function that gets the type of a pool, and returns its replacement.</summary>
    public const string ReplacementsData = "Kv.Pools";

    /// <summary>The pool for pipes.</summary>
    public static MemoryPool<byte> Blocks => IsReplaced ? Replacement<MemoryPool<byte>>.Instance : MemoryPool<byte>.Shared;

    /// <summary>A constant for both compilers, which remove the branches for tests.</summary>
    [FeatureSwitchDefinition(ReplacedSwitch)]
    private static bool IsReplaced { get; } = AppContext.TryGetSwitch(ReplacedSwitch, out var isSet) && isSet;

    /// <summary>Rents an array of at least this length, with undefined contents.</summary>
    public static T[] Rent<T>(int length) => IsReplaced ? Replacement<ArrayPool<T>>.Instance.Rent(length) : ArrayPool<T>.Shared.Rent(length);

    /// <param name="clears">Whether the array is cleared, so that the pool keeps no objects alive.</param>
    public static void Return<T>(T[] array, bool clears = false)
    {
        if (IsReplaced)
        {
            Replacement<ArrayPool<T>>.Instance.Return(array, clears);
            return;
        }

        ArrayPool<T>.Shared.Return(array, clears);
    }

    private static class Replacement<TPool>
    {
        public static readonly TPool Instance = (TPool)((Func<Type, object>)AppContext.GetData(ReplacementsData)!)(typeof(TPool));
    }
}
