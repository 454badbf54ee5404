using System.IO.Compression;
using System.Text;
using Kv.Gateway.Config;
using Kv.Gateway.Logging;
using Kv.Testing;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Logging;

public sealed class RotatingFileTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("kv-log-").FullName;
    private readonly FakeTimeProvider _clock = new(new DateTimeOffset(2026, 1, 2, 3, 4, 5, 678, TimeSpan.Zero));

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_full_file_is_rotated_and_the_configured_number_of_old_files_is_kept(bool compress)
    {
        var path = Path.Combine(_folder, "etcd.log");
        File.WriteAllText(path, "left by a run before\n");
        File.WriteAllText(Path.Combine(_folder, "etcd-notes.log"), "not ours");
        using (var file = new RotatingFile(path, new LogRotation(1, 0, 2, HasLocalTime: false, compress), _clock))
        {
            for (var i = 0; i < 5; i++)
            {
                file.Write(Encoding.ASCII.GetBytes(new string((char)('0' + i), 700_000) + "\n"));
                _clock.Advance(TimeSpan.FromHours(1));
            }
        }

        var gz = compress ? ".gz" : "";
        Assert.Equal(
            [$"etcd-2026-01-02T06-04-05.678.log{gz}", $"etcd-2026-01-02T07-04-05.678.log{gz}", "etcd-notes.log", "etcd.log"],
            Directory.GetFiles(_folder).Select(Path.GetFileName).Order(StringComparer.Ordinal));
        Assert.StartsWith("44", SharedFile.ReadAllText(path), StringComparison.Ordinal);
        Assert.StartsWith("33", Read(Path.Combine(_folder, $"etcd-2026-01-02T07-04-05.678.log{gz}")), StringComparison.Ordinal);
    }

    [Fact]
    public void Old_files_are_removed_and_lines_are_written_when_rotation_fails()
    {
        var path = Path.Combine(_folder, "a.log");
        var old = Path.Combine(_folder, "a-2025-12-30T00-00-00.000.log");
        File.WriteAllText(old, "old");
        using var file = new RotatingFile(path, new LogRotation(1, 3, 0, HasLocalTime: false, Compresses: false), _clock);
        file.Write(new byte[1 << 20]);
        file.Write("next\n"u8);
        Assert.False(File.Exists(old));
        file.Write(new byte[(1 << 20) - 5]);
        Directory.CreateDirectory(Path.Combine(_folder, "a-2026-01-02T03-04-06.678.log", "in the way"));
        _clock.Advance(TimeSpan.FromSeconds(1));
        Assert.Throws<IOException>(() => file.Write("kept\n"u8));
        Assert.EndsWith("kept\n", SharedFile.ReadAllText(path), StringComparison.Ordinal);
    }

    private static string Read(string path)
    {
        using var file = File.OpenRead(path);
        using var reader = new StreamReader(path.EndsWith(".gz", StringComparison.Ordinal) ? new GZipStream(file, CompressionMode.Decompress) : file);
        return reader.ReadToEnd();
    }
}
