using System.Threading.Channels;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Raft;
using Kv.Actors.Remoting;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Remoting;

public sealed class PeerStreamTests : IPeerStreamObserver
{
    private readonly Channel<string> _seen = Channel.CreateUnbounded<string>();

    [Fact]
    public async Task A_stream_whose_peer_stays_silent_is_replaced()
    {
        var stream = new PeerStream(static _ => Task.FromResult<Stream>(new SilentStream()), this, 1 << 20, 4096, TimeProvider.System);
        Assert.True(stream.TrySend(new PeerMessage.Pong(new MonotonicTime(1))));
        Assert.Equal("opened", await NextAsync());
        for (var checks = 0; checks < 5; checks++)
        {
            stream.CheckTimeouts();
        }

        Assert.False(_seen.Reader.TryRead(out _));
        stream.CheckTimeouts();
        stream.CheckTimeouts();
        Assert.Equal("broken", await NextAsync());
        Assert.Equal("opened", await NextAsync());
        await stream.CloseAsync().WaitAsync(PatientTestKit.Patience);
    }

    [Fact]
    public async Task Messages_to_an_unreachable_member_are_dropped_and_hearing_from_it_triggers_a_new_attempt()
    {
        var reachable = false;
        var stream = new PeerStream(
            _ => Volatile.Read(ref reachable) ? Task.FromResult<Stream>(new SilentStream()) : Task.FromException<Stream>(new IOException("refused")),
            this, 1 << 20, 4096, TimeProvider.System);
        stream.TrySend(new PeerMessage.Removed());
        Assert.Equal("unreachable", await NextAsync());
        Assert.True(stream.IsDown);
        Assert.False(stream.TrySend(new PeerMessage.Removed()));
        Volatile.Write(ref reachable, true);
        stream.Retry();
        while (await NextAsync() != "opened")
        {
            // an attempt that had begun before
        }

        Assert.True(stream.TrySend(new PeerMessage.Removed()));
        await stream.CloseAsync().WaitAsync(PatientTestKit.Patience);
        Assert.False(stream.TrySend(new PeerMessage.Removed()));
    }

    [Fact]
    public async Task A_forwarded_write_waits_for_the_next_attempt_to_connect()
    {
        var attempts = 0;
        var second = new TaskCompletionSource<Stream>();
        var stream = new PeerStream(
            _ => Interlocked.Increment(ref attempts) > 1 ? second.Task : Task.FromException<Stream>(new IOException("no answer")),
            this, 1 << 20, 4096, TimeProvider.System);
        stream.TrySend(new PeerMessage.Removed());
        Assert.Equal("unreachable", await NextAsync());

        var forward = new RaftMessage.Propose([new Entry(0, 0, EntryType.Normal, "write"u8.ToArray())]) { From = 1, To = 2 };
        Assert.True(stream.TrySend(new PeerMessage.Consensus(forward)));

        var opened = new SilentStream();
        second.SetResult(opened);
        Assert.Equal("opened", await NextAsync());
        await stream.CloseAsync().WaitAsync(PatientTestKit.Patience);
        Assert.True(opened.ToArray().AsSpan().IndexOf("write"u8) >= 0);
    }

    [Fact]
    public async Task An_unexpected_failure_is_retried()
    {
        var attempts = 0;
        var stream = new PeerStream(
            _ => Interlocked.Increment(ref attempts) > 1
                ? Task.FromResult<Stream>(new SilentStream())
                : Task.FromException<Stream>(new HttpRequestException("broken off")),
            this, 1 << 20, 4096, TimeProvider.System);
        stream.TrySend(new PeerMessage.Removed());
        Assert.Equal("unreachable", await NextAsync());
        Assert.Equal("opened", await NextAsync());
        await stream.CloseAsync().WaitAsync(PatientTestKit.Patience);
    }

    void IPeerStreamObserver.Opened(PeerStream stream) => _seen.Writer.TryWrite("opened");

    void IPeerStreamObserver.Broken(PeerStream stream) => _seen.Writer.TryWrite("broken");

    void IPeerStreamObserver.Unreachable(PeerStream stream, Exception reason) => _seen.Writer.TryWrite("unreachable");

    private Task<string> NextAsync() => _seen.Reader.ReadAsync().AsTask().WaitAsync(PatientTestKit.Patience);

    /// <summary>A stream that accepts all data and returns none until it is closed.</summary>
    private sealed class SilentStream : MemoryStream
    {
        private readonly TaskCompletionSource<int> _closed = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            new(_closed.Task.WaitAsync(cancellationToken));

        protected override void Dispose(bool disposing)
        {
            _closed.TrySetResult(0);
            base.Dispose(disposing);
        }
    }
}
