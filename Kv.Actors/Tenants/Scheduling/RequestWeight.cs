namespace Kv.Actors.Tenants.Scheduling;

/// <summary>Estimates the work of a request before it runs. The estimates divide the measured time among the requests that end together.</summary>
internal static class RequestWeight
{
    private const long WriteNanoseconds = 10_000, WrittenByteNanoseconds = 6, ScannedKeyNanoseconds = 200;
    private const long ReadNanoseconds = 5_000, SentByteNanoseconds = 4;

    public static TimeSpan OfRefusal { get; } = TimeSpan.FromMicroseconds(200);

    public static TimeSpan OfWrite(long operations, long bytes, long scannedKeys) =>
        From((Math.Max(1, operations) * WriteNanoseconds) + (bytes * WrittenByteNanoseconds) + (scannedKeys * ScannedKeyNanoseconds));

    public static TimeSpan OfRead(long keys, long bytes = 0) => From(ReadNanoseconds + (keys * ScannedKeyNanoseconds) + (bytes * SentByteNanoseconds));

    private static TimeSpan From(long nanoseconds) => new(nanoseconds / TimeSpan.NanosecondsPerTick);
}
