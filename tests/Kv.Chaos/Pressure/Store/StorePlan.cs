namespace Kv.Chaos.Pressure.Store;

/// <summary>The contents of the store before the load.</summary>
/// <param name="Fill">About the share of the keys' limit that it takes, without the deletions.</param>
/// <param name="Versions">The versions of each key.</param>
/// <param name="DeletedKeys">So many of the keys are deleted, and not compacted.</param>
/// <param name="Leases">Their ids count from 1.</param>
/// <param name="HasLeasedKeys">Whether each key is attached to one of the leases.</param>
/// <param name="LargeValueBytes">The size of the values of <see cref="Keys.Large"/>.</param>
internal sealed record StorePlan(
    double Fill, int KeyCount, int KeyLength, int ValueBytes, int Versions, int DeletedKeys, int Leases, bool HasLeasedKeys, int LargeValueBytes)
{
    /// <summary>Bounds the time for filling.</summary>
    private const long MaxPuts = 1_500_000, MaxValueBytes = 200_000_000;

    /// <param name="limitBytes">The memory that the keys may take.</param>
    public static StorePlan Draw(Random random, long limitBytes)
    {
        var fill = random.OneOf(0.02, 0.3, 0.62, 0.75, 0.75, 0.95, 0.95);
        var keyLength = random.OneOf(28, 28, 28, 100, 1000);
        var valueBytes = random.OneOf(16, 16, 16, 200, 5000);
        var versions = random.OneOf(1, 1, 1, 1, 2, 10);
        var leases = random.OneOf(1, 1, 100, 10_000);
        var hasLeasedKeys = random.Chance(0.15);
        var keyBytes = KeyBytes(keyLength, versions, hasLeasedKeys);
        var maxKeys = Math.Min(MaxPuts, MaxValueBytes / valueBytes) / versions;
        var keys = (int)Math.Min(limitBytes * fill / keyBytes, maxKeys);
        var deletedKeys = (int)(keys * random.OneOf(0, 0, 0, 0, 0.5, 1));
        var largeValueBytes = random.OneOf(100_000, 100_000, 500_000, 1_400_000);
        return new StorePlan((double)keys * keyBytes / limitBytes, keys, keyLength, valueBytes, versions, deletedKeys, leases, hasLeasedKeys, largeValueBytes);
    }

    /// <summary>Returns a stored key. Consecutive numbers give keys that are far apart.</summary>
    public string KeyAt(long number) => Keys.Stored(number * 7919 % KeyCount, KeyLength);

    public override string ToString() =>
        $"{Fill * 100:0} % full, {KeyCount} {(HasLeasedKeys ? "leased " : "")}keys of {KeyLength} bytes with {Versions} values of {ValueBytes} bytes, "
        + $"{DeletedKeys} deleted, {Leases} leases, {Keys.LargeCount} values of {LargeValueBytes} bytes";

    /// <summary>Source: docs/operating/memory.md.</summary>
    private static int KeyBytes(int length, int versions, bool isLeased)
    {
        var laterVersions = versions switch
        {
            1 => 0,
            2 => 140,
            _ => 208 + (28 * (versions - 3)),
        };
        return 124 + length + laterVersions + (isLeased ? 96 : 0);
    }
}
