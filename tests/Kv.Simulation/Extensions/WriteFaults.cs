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
/// <param name="compactable">Returns the revision to compact.</param>
internal sealed class WriteFaults(SimWorld world, Prng random, SeedFaults faults, Func<long> compactable)
{
    private int _next;
    private int _writesToPass = random.NextInt(Math.Min(2, faults.MaxWritesBetween + 1));
    private double _duration = 1;
    private SimProcess? _struck;

    public bool IsOn { get; set; }

    /// <summary>Whether a write is held.</summary>
    public bool IsActive => _struck is { IsGone: false };

    /// <summary>Sends a write, with or without a fault. Only one is held at a time, so that other writes can overtake it.</summary>
    /// <param name="strike">Called if the write gets a fault.</param>
    public async Task<Outcome<TxnResponse>> WriteAsync(SimProcess process, Send send, Action strike)
    {
        if (!IsOn || IsActive || _writesToPass-- > 0)
        {
            return await send().ConfigureAwait(false);
        }

        strike();
        _struck = process;
        _writesToPass = random.NextInt(faults.MaxWritesBetween + 1);
        _duration = faults.Durations[random.NextInt(faults.Durations.Length)];
        var write = faults.KindOf(_next++) switch
        {
            WriteFault.Lost => LoseAsync(process, "this write is lost"),
            WriteFault.AnswerLost => LoseAnswerAsync(process, send),
            WriteFault.AppliedLate => ApplyLateAsync(process, send),
            WriteFault.KillAfter => CrashAsync(process, send),
            WriteFault.KillBefore => CrashAsync(process, send: null),
            WriteFault.Deposed => IsolateAsync(process, send),
            WriteFault.Compaction => CompactAsync(process, send),
            _ => DelayAsync(process, send),
        };
        var outcome = await write.ConfigureAwait(false);
        _struck = null;
        return outcome;
    }

    /// <param name="send">Null if the write is not sent.</param>
    private async Task<Outcome<TxnResponse>> CrashAsync(SimProcess process, Send? send)
    {
        var outcome = send is null ? KvError.Stopped : await send().ConfigureAwait(false);
        Report(process, send is null ? "kill before this write" : "kill after this write");
        world.Timeline.After(TimeSpan.Zero, process.Machine.Kill);
        await WaitAsync(process, 1).ConfigureAwait(false);
        return outcome;
    }

    private async Task<Outcome<TxnResponse>> LoseAsync(SimProcess process, string fault)
    {
        Report(process, fault);
        await WaitAsync(process, 0.1).ConfigureAwait(false);
        return KvError.Timeout;
    }

    private async Task<Outcome<TxnResponse>> LoseAnswerAsync(SimProcess process, Send send)
    {
        await send().ConfigureAwait(false);
        return await LoseAsync(process, "the answer to this write is lost").ConfigureAwait(false);
    }

    /// <summary>The write waits in the network or in a leader's log, while its extension has given up and goes on.</summary>
    private Task<Outcome<TxnResponse>> ApplyLateAsync(SimProcess process, Send send)
    {
        process.After(TimeSpan.FromSeconds(_duration * (1 + (2 * random.NextDouble()))), Happening.Work, () => _ = send());
        return LoseAsync(process, "this write times out, and is applied later");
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
            world.Timeline.After(TimeSpan.FromSeconds(4 * _duration), () => link.IsCut = false);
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
        var compaction = new CompactionRequest { Revision = compactable() };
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

    /// <summary>Waits between once and twice a time, scaled by the fault's duration. It never returns if the process ends.</summary>
    private Task WaitAsync(SimProcess process, double seconds)
    {
        var done = new TaskCompletionSource();
        process.After(TimeSpan.FromSeconds(seconds * _duration * (1 + random.NextDouble())), Happening.Work, done.SetResult);
        return done.Task;
    }
}
