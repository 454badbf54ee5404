using System.Buffers;
using System.Collections.Concurrent;

namespace Kv.Testing.Pools;

/// <summary>A wrong use of a pooled array.</summary>
internal sealed record PoolFault(string Text, bool IsLeak);

/// <summary>Follows the pooled arrays that some code rents, and can fail one of its rents.</summary>
/// <param name="failingRent">The number of the rent that throws an <see cref="OutOfMemoryException"/>, from 1; 0 for none.</param>
internal sealed class PoolCheck(int failingRent = 0)
{
    private static readonly AsyncLocal<PoolCheck?> _current = new();

    private readonly ConcurrentQueue<Func<PoolFault?>> _arrays = new();
    private int _rents;

    /// <summary>The check that the calling code has entered; null for none.</summary>
    public static PoolCheck? Current => _current.Value;

    /// <summary>Whether the chosen rent has failed.</summary>
    public bool HasFailed => failingRent > 0 && Volatile.Read(ref _rents) >= failingRent;

    /// <summary>The faults so far. An array that is still in use counts as a leak.</summary>
    public IReadOnlyList<PoolFault> Faults => [.. _arrays.Select(static inspect => inspect()).OfType<PoolFault>()];

    /// <summary>Replaces the pools of the server and the client. Their class <c>Pool</c> reads these names once.</summary>
    public static void ReplacePools()
    {
        AppContext.SetData("Kv.Pools", (Func<Type, object>)Create);
        AppContext.SetSwitch("Kv.ReplacesPools", true);

        static object Create(Type pool) => pool == typeof(MemoryPool<byte>)
            ? new CheckedBlocks()
            : Activator.CreateInstance(typeof(CheckedPool<>).MakeGenericType(pool.GenericTypeArguments))!;
    }

    /// <summary>Runs code with its first rent failing, then its second, and so on, until it has run without a failure.</summary>
    /// <param name="use">It may let the failure pass, and must have returned all arrays by then.</param>
    /// <returns>The number of its rents.</returns>
    /// <exception cref="InvalidOperationException">An array was returned twice, written after its return, or not returned.</exception>
    public static int FailEachRent(Action use) => FailEachRentAsync(() =>
    {
        use();
        return Task.CompletedTask;
    }).GetAwaiter().GetResult();                               // it has completed

    /// <inheritdoc cref="FailEachRent"/>
    public static async Task<int> FailEachRentAsync(Func<Task> use)
    {
        for (var rent = 1; ; rent++)
        {
            var check = new PoolCheck(rent);
            check.Enter();
            try
            {
                await use().ConfigureAwait(false);
            }
            catch (InsufficientMemoryException) when (check.HasFailed)
            {
                check.ThrowIfFaulty();
                continue;
            }

            check.ThrowIfFaulty();
            if (!check.HasFailed)
            {
                return rent - 1;
            }
        }
    }

    /// <summary>Includes the rents of the calling method from now on, and of the work that it starts.</summary>
    public void Enter() => _current.Value = this;

    /// <exception cref="InvalidOperationException">There are <see cref="Faults"/>.</exception>
    public void ThrowIfFaulty()
    {
        if (Faults is [var first, ..] faults)
        {
            throw new InvalidOperationException($"{faults.Count} faults with rent {failingRent} failing. The first: {first.Text}");
        }
    }

    internal void BeforeRent()
    {
        if (Interlocked.Increment(ref _rents) == failingRent)
        {
            throw new InsufficientMemoryException($"Rent {failingRent} fails for a test.");
        }
    }

    internal void Rented(Func<PoolFault?> inspect) => _arrays.Enqueue(inspect);

    internal void Report(string fault) => _arrays.Enqueue(() => new PoolFault(fault, IsLeak: false));
}
