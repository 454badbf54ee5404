using System.Runtime.CompilerServices;
using Kv.Actors.Model;
using Kv.Actors.Snapshots;
using Xunit;

namespace Kv.Actors.Tests.Snapshots;

/// <summary>Regression: on a full disk, deleted segments stayed open, because the only garbage collection came while an old state was in use.</summary>
public sealed class OpenValueFilesTests
{
    private const long Megabyte = 1 << 20;
    private static readonly TimeSpan _tick = TimeSpan.FromMilliseconds(100);

    private readonly OpenValueFiles _files;
    private readonly List<ValueFile> _oldState = [];
    private int _collections;

    public OpenValueFilesTests() => _files = new OpenValueFiles(() => _collections++);

    [Fact]
    public void Collections_are_repeated_until_an_unused_file_is_closed()
    {
        Open("deleted", Megabyte);
        _files.Saved(new HashSet<string>(), isShort: true);
        Pass(ticks: 8);
        Assert.Equal((4, false), (_collections, _files.Closed.IsCompleted));

        _oldState.Clear();
        GC.Collect();
        Pass(ticks: 1);
        Assert.True(_files.Closed.IsCompleted);
        Pass(ticks: 100);
        Assert.Equal(4, _collections);
    }

    [Fact]
    public void A_file_that_stays_in_use_delays_the_caller_for_three_seconds_and_causes_few_collections()
    {
        Open("deleted", Megabyte);
        _files.Saved(new HashSet<string>(), isShort: true);
        var closed = _files.Closed;
        Pass(ticks: 30);
        Assert.True(closed.IsCompleted);
        Pass(ticks: 36_000);
        Assert.Equal(16, _collections);
    }

    [Theory]
    [InlineData("listed", Megabyte, true)]
    [InlineData("deleted", Megabyte - 1, true)]
    [InlineData("deleted", Megabyte, false)]
    public void Nothing_is_collected_for_a_needed_or_small_file_or_on_a_disk_with_room(string name, long bytes, bool isShort)
    {
        Open(name, bytes);
        _files.Saved(new HashSet<string> { "listed" }, isShort);
        Assert.True(_files.Closed.IsCompleted);
        Pass(ticks: 10);
        Assert.Equal(0, _collections);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]                 // so that no local variable of the test refers to the file
    private void Open(string name, long bytes) => _oldState.Add(_files.Add(new NamedFile($"/snap/{name}"), bytes));

    private void Pass(int ticks)
    {
        for (var tick = 0; tick < ticks; tick++)
        {
            _files.Passed(_tick);
        }
    }

    private sealed class NamedFile(string path) : ValueFile
    {
        internal override string Path => path;

        internal override void Read(Span<byte> target, long offset, uint checksum) => throw new NotSupportedException();
    }
}
