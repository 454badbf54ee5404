namespace Kv.Load.Capacity;

/// <summary>Finds the largest amount that passes, to within a 16th: doubles until one fails, and then bisects.</summary>
internal sealed class Bisection(int first, int most)
{
    private int? _failed;

    /// <summary>The largest amount that has passed.</summary>
    public int Passed { get; private set; }

    /// <summary>The amount to try; null at the end.</summary>
    public int? Next()
    {
        if (_failed is not { } failed)
        {
            return Passed < most ? Math.Min(most, Math.Max(first, Passed * 2)) : null;
        }

        return failed - Passed > Math.Max(1, Passed / 16) ? (Passed + failed) / 2 : null;
    }

    public void Pass(int amount) => Passed = amount;

    public void Fail(int amount) => _failed = amount;
}
