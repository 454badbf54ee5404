using Kv.Persistence.Platform;

namespace Kv.Persistence.Tests.Platform;

public sealed class HeldFilesTests
{
    private const int DiskFull = unchecked((int)0x80070070);

    [Theory]
    [InlineData(HeldFiles.SharingViolation, 5, 5)]
    [InlineData(HeldFiles.LockViolation, 60, 30)]
    [InlineData(DiskFull, 5, 0)]
    public void Only_a_held_file_is_awaited_and_for_30_seconds_at_most(int error, int lastsSeconds, int waitsSeconds)
    {
        var waited = TimeSpan.Zero;
        var files = new HeldFiles(pause => waited += pause);

        var failure = Record.Exception(() => files.Retry(() => waited.TotalSeconds < lastsSeconds ? throw new IOException("failed", error) : 0));

        Assert.Equal(waitsSeconds, waited.TotalSeconds, tolerance: 0.1);
        Assert.Equal(waitsSeconds < lastsSeconds, failure is IOException);
    }
}
