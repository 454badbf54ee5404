using System.Buffers;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Kv.Testing.Pools;

/// <summary>An array pool that rejects a second return, and overwrites what is returned, so that a use after the return gives wrong bytes.</summary>
/// <remarks>
/// Within a <see cref="PoolCheck"/>, arrays are never reused, and faults are reported to it. Elsewhere a fault ends the test process, because the product
/// could catch an exception.
/// </remarks>
internal sealed class CheckedPool<T> : ArrayPool<T>
{
    private const byte Overwritten = 0xDD;

    private readonly ConditionalWeakTable<T[], Loan> _loans = [];

    public override T[] Rent(int minimumLength)
    {
        if (minimumLength == 0)
        {
            return [];
        }

        var check = PoolCheck.Current;
        check?.BeforeRent();
        var array = Shared.Rent(minimumLength);
        var loan = _loans.GetOrCreateValue(array);
        loan.Check = check;
        loan.IsOpen = true;
        if (check is not null)
        {
            Overwrite(array);
            check.Rented(() => FaultOf(array, loan));
        }

        return array;
    }

    public override void Return(T[] array, bool clearArray = false)
    {
        if (array.Length == 0)
        {
            return;
        }

        if (!_loans.TryGetValue(array, out var loan) || !Interlocked.Exchange(ref loan.IsOpen, false))
        {
            Reject(loan?.Check ?? PoolCheck.Current, $"{Describe(array)} was returned twice, or was never rented:\n{Environment.StackTrace}");
            return;
        }

        Overwrite(array);
        if (loan.Check is null)
        {
            Shared.Return(array);
        }
    }

    private static void Reject(PoolCheck? check, string fault)
    {
        if (check is null)
        {
            Environment.FailFast(fault);
        }

        check.Report(fault);
    }

    private static string Describe(T[] array) => $"An array of {array.Length} {typeof(T).Name}";

    private static PoolFault? FaultOf(T[] array, Loan loan)
    {
        if (Volatile.Read(ref loan.IsOpen))
        {
            return new PoolFault($"{Describe(array)} was not returned.", IsLeak: true);
        }

        var isChanged = RuntimeHelpers.IsReferenceOrContainsReferences<T>()
            ? array.Any(static item => item is not null)
            : BytesOf(array).ContainsAnyExcept(Overwritten);
        return isChanged ? new PoolFault($"{Describe(array)} was written after its return.", IsLeak: false) : null;
    }

    private static void Overwrite(T[] array)
    {
        if (RuntimeHelpers.IsReferenceOrContainsReferences<T>())
        {
            Array.Clear(array);
            return;
        }

        BytesOf(array).Fill(Overwritten);
    }

    private static Span<byte> BytesOf(T[] array) =>
        MemoryMarshal.CreateSpan(ref Unsafe.As<T, byte>(ref MemoryMarshal.GetArrayDataReference(array)), array.Length * Unsafe.SizeOf<T>());

    /// <summary>The last rent of an array.</summary>
    private sealed class Loan
    {
        public bool IsOpen;

        public PoolCheck? Check { get; set; }
    }
}
