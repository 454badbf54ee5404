using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Replication;
using Kv.Actors.Watch;
using Kv.Simulation.Machines;
using Kv.Testing.History;

namespace Kv.Simulation.Clients;

/// <summary>Watches a range during the whole run; when a stream breaks, and at random, it continues at another member.</summary>
internal sealed class WatchClient(SimCaller caller, HistoryRecorder history, string key, string end, bool prevKv)
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(7);

    /// <summary>The events that it got.</summary>
    public WatchLog Log { get; } = new($"w{caller.Number}", key, end, prevKv);

    /// <summary>The highest revision up to which it has provably received every event.</summary>
    public long Reached => Log.Next - 1;

    /// <summary>The machine that it watches now; used at the end of a run.</summary>
    public SimMachine? At { get; private set; }

    /// <summary>Runs until it is told to stop.</summary>
    public async Task RunAsync(Func<bool> stopped)
    {
        while (!stopped())
        {
            await WatchAsync(stopped);
            await caller.Sleep(TimeSpan.FromMilliseconds(caller.Random.NextInt(1, 300)));
        }
    }

    private async Task WatchAsync(Func<bool> stopped)
    {
        var to = caller.AnyMember();
        var over = new TaskCompletionSource();
        var slow = caller.Random.NextBool(0.2);
        var session = new Session();
        var opened = await caller.Call(to, node => OpenAsync(node, batch => WriteAsync(to, batch, session, over, slow)), _patience);
        if (opened.Value is not { } stream)
        {
            return;
        }

        var process = to.Process;
        var broken = process?.WhenGone(() => over.TrySetResult());
        At = to;
        var start = Log.Next;
        Log.Open(KvCalls.ConnectionTo(to), start);
        session.IsOpen = true;
        caller.World.Trace?.Write($"{Log.Name} watches at n{to.Number} from {start}");
        process?.Queue(() => _ = stream.CreateAsync(new WatchSpec
        {
            Range = new KeyRange(System.Text.Encoding.UTF8.GetBytes(key), System.Text.Encoding.UTF8.GetBytes(end)),
            StartRevision = start,
            PrevKv = prevKv,
            User = AuthState.Root,
        }));
        var whim = caller.World.Timeline.After(TimeSpan.FromMilliseconds(caller.Random.NextInt(200, 20_000)), () =>
        {
            if (!stopped())
            {
                over.TrySetResult();
            }
        });
        var asks = caller.World.Timeline.After(
            TimeSpan.FromMilliseconds(caller.Random.NextInt(100, 3000)), () => process?.Queue(() => _ = stream.RequestProgressAsync()));
        await over.Task;
        session.IsOpen = false;
        At = null;
        whim.Cancel();
        asks.Cancel();
        if (process is not { IsGone: false })
        {
            return;
        }

        if (broken is { } caller1)
        {
            process.NoLonger(caller1);
        }

        process.Queue(() => _ = stream.CloseAsync());
    }

    /// <summary>Returns null if the member is a learner that refuses the watch.</summary>
    private async Task<WatchStream?> OpenAsync(KvNode node, Func<WatchResponseBatch, Task> write) =>
        LearnerRule.Allows(node.Status.Raft, caller.World.Setup.Plan.Calls) ? await node.OpenWatchAsync(write) : null;

    /// <summary>Acts like a connection: data arrives a little later and in order, or not at all once the stream is abandoned.</summary>
    private Task WriteAsync(SimMachine from, WatchResponseBatch batch, Session session, TaskCompletionSource over, bool slow)
    {
        var taken = new TaskCompletionSource();
        var late = slow && caller.Random.NextBool(0.3) ? caller.Random.NextInt(100, 5000) : 0;
        caller.World.Timeline.After(TimeSpan.FromMicroseconds(caller.Random.NextInt(50, 400)) + TimeSpan.FromMilliseconds(late), () =>
        {
            if (session.IsOpen && !caller.World.Links.ClientReaches(from))
            {
                over.TrySetResult();
                session.IsOpen = false;
            }

            foreach (var response in batch.Responses)
            {
                if (session.IsOpen && caller.World.Passes(response))
                {
                    TakeUnlessDamaged(from, response, over);
                }
            }

            if (from.Process is { } process)
            {
                process.Queue(() => taken.TrySetResult());
            }
        });
        return taken.Task;
    }

    /// <summary>A gateway reads the values while it encodes a response, and ends the stream if that fails.</summary>
    private void TakeUnlessDamaged(SimMachine from, WatchResponse response, TaskCompletionSource over)
    {
        try
        {
            Take(response, over);
        }
        catch (IOException failure) when (from.DamagedFiles.Any(name => failure.Message.Contains(name, StringComparison.Ordinal))
            || (failure is LostValueException && from.DamagedFiles.Count > 0))        // a rewrite may have moved the value to another file
        {
            over.TrySetResult();
        }
    }

    private void Take(WatchResponse response, TaskCompletionSource over)
    {
        caller.World.Happened(Happening.Answer, caller.Number, response.Revision, response.Count);
        switch (response.Kind)
        {
            case WatchResponseKind.Events:
                var events = new WatchEvent[response.Count];
                for (var i = 0; i < events.Length; i++)
                {
                    var (batch, at) = (response[i].Batch, response[i].Index);
                    var now = batch[at];
                    events[i] = new WatchEvent(
                        now.IsTombstone, KvMessages.Of(now), response.PrevKv && batch.Previous(at) is { } before ? KvMessages.Of(before) : null);
                }

                caller.World.Trace?.Write($"{Log.Name} sees {string.Join(", ", events.AsEnumerable())} @{response.Revision}");
                Log.Add(new WatchBatch(history.Mark(), response.Revision, events, response.IsFragment));
                break;
            case WatchResponseKind.Progress:
                caller.World.Trace?.Write($"{Log.Name} is notified of progress to {response.Revision}");
                Log.Add(new WatchBatch(history.Mark(), response.Revision, []));
                break;
            case WatchResponseKind.Compacted when response.CancelReason.Length > 0 && At?.DamagedFiles.Count > 0:
                caller.World.Count(StorageEvents.WatchEndedByDamage);
                over.TrySetResult();                           // it resumes at the same revision, until a real compaction ends it
                break;
            case WatchResponseKind.Compacted:
                caller.World.Trace?.Write($"{Log.Name} is cancelled: compacted at {response.CompactRevision}");
                Log.Compacted(response.CompactRevision);
                over.TrySetResult();
                break;
            default:
                break;
        }
    }

    private sealed class Session
    {
        public bool IsOpen { get; set; }
    }
}
