using Akka.Actor;
using Kv.Actors.Extensions;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Simulation.Clients;
using Kv.Simulation.Machines;
using Send = System.Func<System.Threading.Tasks.Task<Kv.Actors.Model.Outcome<Kv.Actors.Protos.Etcdserverpb.TxnResponse>>>;

namespace Kv.Simulation.Extensions;

/// <summary>Injects faults at an extension's writes, each kind in turn. Faults at random moments rarely hit the milliseconds that a write takes.</summary>
/// <param name="first">Selects the first kind.</param>
/// <param name="compactable">Returns the revision to compact; null for no compactions.</param>
internal sealed class WriteFaults(SimWorld world, Prng random, uint first, Func<long>? compactable)
{
    private const int MaxWritesBetween = 4;

    private uint _next = first;
    private int _writesToPass = random.NextInt(2);
    private SimProcess? _struck;

    public bool IsOn { get; set; }

    /// <summary>Whether a write is held.</summary>
    public bool IsActive => _struck is { IsGone: false };

    /// <summary>Sends a write, with or without a fault. Only one is held at a time, so that other writes can overtake it.</summary>
    public async Task<Outcome<TxnResponse>> WriteAsync(SimProcess process, Send send)
    {
        if (!IsOn || IsActive || _writesToPass-- > 0)
        {
            return await send().ConfigureAwait(false);
        }

        _struck = process;
        _writesToPass = random.NextInt(MaxWritesBetween);
        var write = (_next++ % 5) switch
        {
            0 => CrashAsync(process, send),
            1 => LoseAnswerAsync(process, send),
            2 => IsolateAsync(process, send),
            3 when compactable is not null => CompactAsync(process, send),
            _ => DelayAsync(process, send),
        };
        var outcome = await write.ConfigureAwait(false);
        _struck = null;
        return outcome;
    }

    private async Task<Outcome<TxnResponse>> CrashAsync(SimProcess process, Send send)
    {
        var outcome = await send().ConfigureAwait(false);
        Report(process, "kill after this write");
        world.Timeline.After(TimeSpan.Zero, process.Machine.Kill);
        await WaitAsync(process, 1).ConfigureAwait(false);
        return outcome;
    }

    private async Task<Outcome<TxnResponse>> LoseAnswerAsync(SimProcess process, Send send)
    {
        var isSent = random.NextBool(0.75);
        Report(process, isSent ? "the answer to this write is lost" : "this write is lost");
        if (isSent)
        {
            await send().ConfigureAwait(false);
        }

        await WaitAsync(process, 0.1).ConfigureAwait(false);
        return KvError.Timeout;
    }

    /// <summary>The member keeps running while the others elect a leader, whose extension works. Then the member sends its outdated write.</summary>
    private async Task<Outcome<TxnResponse>> IsolateAsync(SimProcess process, Send send)
    {
        var who = process.Node!.Status.Raft.IsLeader ? "the leader is deposed" : "the member is cut off";
        Report(process, $"{who}, keeps running, and sends this write late");
        var own = process.Machine.Number;
        var others = world.Used.Select(static machine => machine.Number).Where(number => number != own);
        foreach (var link in others.SelectMany(other => (SimLink[])[world.Links[own, other], world.Links[other, own]]))
        {
            link.IsCut = true;
            world.Timeline.After(TimeSpan.FromSeconds(4), () => link.IsCut = false);
        }

        await WaitAsync(process, 6).ConfigureAwait(false);
        return await send().ConfigureAwait(false);
    }

    private async Task<Outcome<TxnResponse>> CompactAsync(SimProcess process, Send send)
    {
        var outcome = await send().ConfigureAwait(false);
        var subscriptions = SubscriptionsOf(process);          // for an extension that does not wait for its answers
        subscriptions.ForEach(static subscription => subscription.Suspend());
        await WaitAsync(process, 3).ConfigureAwait(false);
        var compaction = new CompactionRequest { Revision = compactable!() };
        Report(process, $"compaction up to revision {compaction.Revision}, before the extension has read that far");
        await KvCalls.ProposeAsync<CompactionResponse>(process.Node!, new InternalRaftRequest { Compaction = compaction }).ConfigureAwait(false);
        await WaitAsync(process, 0.5).ConfigureAwait(false);
        subscriptions.ForEach(static subscription => subscription.Resume());
        return outcome;
    }

    private async Task<Outcome<TxnResponse>> DelayAsync(SimProcess process, Send send)
    {
        Report(process, "this write is delayed");
        await WaitAsync(process, 1.5).ConfigureAwait(false);
        return await send().ConfigureAwait(false);
    }

    private static List<ActorRefWithCell> SubscriptionsOf(SimProcess process)
    {
        var children = (process.Actors!.Guardian.GetChild(["extensions"]) as ActorRefWithCell)?.Children.OfType<ActorRefWithCell>() ?? [];
        return [.. children.Where(static child => child.Underlying.Props.Type == typeof(SubscriptionActor))];
    }

    private void Report(SimProcess process, string fault) => world.Faulted(fault, process.Machine.Number);

    /// <summary>Waits between once and twice a time. It never returns if the process ends.</summary>
    private Task WaitAsync(SimProcess process, double seconds)
    {
        var done = new TaskCompletionSource();
        process.After(TimeSpan.FromSeconds(seconds * (1 + random.NextDouble())), Happening.Work, done.SetResult);
        return done.Task;
    }
}
