using Kv.Gateway.Hosting;
using Kv.Testing;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Hosting;

public sealed class ProgramFilesTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("kv-program-").FullName;
    private readonly FakeTimeProvider _clock = new();
    private readonly List<string> _exchanged = [];

    private string Program => Path.Combine(_folder, "program.dll");

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Overwriting_a_program_file_ends_the_process()
    {
        using var files = Watch();
        await File.WriteAllTextAsync(Program, "new");
        File.SetLastWriteTimeUtc(Program, DateTime.UnixEpoch);
        _clock.Advance(TimeSpan.FromSeconds(3));
        Assert.Equal(Program, await files.Overwritten);
        Assert.Empty(_exchanged);
    }

    [Fact]
    [OnlyOn(Systems.Unix)]
    public void A_replaced_file_is_reported_once()
    {
        using var files = Watch();
        var other = Path.Combine(_folder, "other");
        File.WriteAllText(other, "new");
        File.SetLastWriteTimeUtc(other, DateTime.UnixEpoch);
        File.Move(other, Program, overwrite: true);
        _clock.Advance(TimeSpan.FromSeconds(9));
        Assert.Equal([Program], _exchanged);
        Assert.False(files.Overwritten.IsCompleted);
    }

    private ProgramFiles Watch()
    {
        File.WriteAllText(Program, "old");
        return new ProgramFiles([Program, Path.Combine(_folder, "none")], _exchanged.Add, _clock);
    }
}
