using Kv.Gateway.Config;
using Kv.Gateway.Logging;
using Kv.Persistence.Platform;
using Kv.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Logging;

/// <summary>Tests the files that <see cref="LogSink"/> opens for the log and for the audit log.</summary>
public sealed class AppendingFileTests : IDisposable
{
    private readonly string _path = Path.GetTempFileName();

    public void Dispose() => File.Delete(_path);

    [Fact]
    [OnlyOn(Systems.Windows)]
    public void A_file_that_a_scanner_holds_is_opened_when_it_is_released()
    {
        using var scanner = File.OpenRead(_path);
        using var log = new AppendingFile(_path, new HeldFiles(pause: _ => scanner.Dispose()));
        Assert.False(scanner.CanRead);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Lines_go_to_the_end_after_copytruncate_and_after_another_writer(bool rotates)
    {
        File.WriteAllText(_path, "earlier run\n");
        using var log = LogSink.Open(_path, rotates ? new LogRotation(1, 0, 0, HasLocalTime: false, Compresses: false) : null);
        log.Write("first\n"u8);
        Assert.Equal("earlier run\nfirst\n", SharedFile.ReadAllText(_path));

        using var other = new FileStream(_path, FileMode.Truncate, FileAccess.Write, FileShare.ReadWrite, bufferSize: 0);
        log.Write("second\n"u8);
        other.Seek(0, SeekOrigin.End);
        other.Write("other\n"u8);
        log.Write("third\n"u8);
        Assert.Equal("second\nother\nthird\n", SharedFile.ReadAllText(_path));
    }
}
