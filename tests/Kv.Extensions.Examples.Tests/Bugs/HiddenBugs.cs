using Akka.Actor;
using Kv.Actors.Extensions;

namespace Kv.Extensions.Examples.Tests.Bugs;

/// <summary>Copies each input. Bug: it does not await its writes, so it never notices a lost one. A restart or a compaction repairs that.</summary>
public sealed class NotAwaited : Worker
{
    public NotAwaited(KvContext kv)
        : base(kv)
    {
        ReceiveAsync<KvChanges>(changes => CopyAsync(changes.Items.Select(static change => change.Key)));
        ReceiveAsync<KvCompacted>(gap => CopyAsync(gap.State.Range(Input).Select(static entry => entry.Key)));

        Task CopyAsync(IEnumerable<KvBytes> keys)
        {
            var commit = kv.CommitAsync(keys.Aggregate(new KvTxn(), static (txn, key) => txn.Put($"out/{key}", "")));
            return IsFixed ? commit : Task.CompletedTask;
        }
    }
}

/// <summary>Copies each input. Bug: it gives up after three attempts, so only a long outage loses a write.</summary>
public sealed class GivesUp : Worker
{
    public GivesUp(KvContext kv)
        : base(kv)
    {
        var isFixed = IsFixed;
        ReceiveAsync<KvChanges>(changes => CopyAsync([.. changes.Items.Select(static change => change.Key)], attempts: 3));
        ReceiveAsync<KvCompacted>(gap => CopyAsync([.. gap.State.Range(Input).Select(static entry => entry.Key)], attempts: 3));

        async Task CopyAsync(KvBytes[] keys, int attempts)
        {
            try
            {
                await kv.CommitAsync(keys.Aggregate(new KvTxn(), static (txn, key) => txn.Put($"out/{key}", "")));
            }
            catch (KvException) when (attempts > 1 || !isFixed)
            {
                await (attempts > 1 ? CopyAsync(keys, attempts - 1) : Task.CompletedTask);
            }
        }
    }
}

/// <summary>Does a job for each input. Bug: it takes the job and writes the result in two transactions.</summary>
public sealed class TwoSteps : Worker
{
    public TwoSteps(KvContext kv)
        : base(kv) => ReceiveAsync<KvUpdate>(async _ =>
        {
            var state = await kv.ReadAsync();
            foreach (var job in state.Range(Input).Where(job => state.Get($"taken/{job.Key}") is null))
            {
                var take = new KvTxn().IfMissing($"taken/{job.Key}").Put($"taken/{job.Key}", "");
                await kv.CommitAsync(IsFixed ? take.Put($"out/{job.Key}", "") : take);
                await kv.CommitAsync(new KvTxn().Put($"out/{job.Key}", ""));
            }
        });
}

/// <summary>Copies the existing inputs, and then each new one. Bug: it subscribes from the next change, and so misses those during the copy.</summary>
[RunsOnLeader]
public sealed class ListThenSubscribe : ReceiveActor
{
    public ListThenSubscribe(KvContext kv)
    {
        ReceiveAsync<KvState>(async state =>
        {
            await CopyAsync(state.Range(Worker.Input).Select(static entry => entry.Key));
            kv.Subscribe(Self, Worker.Input, from: Context.System.Settings.Config.GetBoolean("fixed") ? state.Revision + 1 : 0);
        });
        ReceiveAsync<KvChanges>(changes => CopyAsync(changes.Items.Select(static change => change.Key)));
        ReceiveAsync<KvCompacted>(gap => CopyAsync(gap.State.Range(Worker.Input).Select(static entry => entry.Key)));
        Self.Tell(kv.State);

        Task CopyAsync(IEnumerable<KvBytes> keys) => kv.CommitAsync(keys.Aggregate(new KvTxn(), static (txn, key) => txn.Put($"out/{key}", "")));
    }
}
