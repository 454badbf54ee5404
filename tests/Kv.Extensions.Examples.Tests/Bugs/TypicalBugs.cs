using System.Globalization;
using Akka.Actor;
using Kv.Actors.Extensions;
using Kv.Actors.Model;

namespace Kv.Extensions.Examples.Tests.Bugs;

/// <summary>An extension that reacts to the keys under <c>in/</c>. It has one typical bug, which the setting <c>fixed</c> corrects.</summary>
[RunsOnLeader]
public abstract class Worker : ReceiveActor
{
    public static readonly KeyRange Input = KeyRange.Prefix("in/"), Output = KeyRange.Prefix("out/");

    protected Worker(KvContext kv) => kv.Subscribe(Self, Input, from: 1);

    protected static bool IsFixed => Context.System.Settings.Config.GetBoolean("fixed");

    public static int NumberOf(KvEntry? entry) => entry is { } found ? int.Parse(found.Value.Span, CultureInfo.InvariantCulture) : 0;

    /// <summary>After each update, runs a step for the oldest input without an output, until there is none.</summary>
    protected void ForEachOpen(KvContext kv, Func<KvState, string, Task> step) => ReceiveAsync<KvUpdate>(async _ =>
    {
        while (await kv.ReadAsync() is var state && state.Range(Input).Select(one => $"out/{one.Key}").FirstOrDefault(key => state.Get(key) is null) is { } key)
        {
            await step(state, key);
        }
    });
}

/// <summary>Gives each input a port. Bug: it trusts that only the leader writes, so a deposed leader sets the counter back.</summary>
public sealed class NoFence : Worker
{
    public NoFence(KvContext kv)
        : base(kv) => ForEachOpen(kv, (state, key) =>
        {
            var last = state.Get("last-port");
            var port = $"{NumberOf(last) + 1}";
            var txn = IsFixed ? new KvTxn().IfUnchanged("last-port", last?.ModRevision ?? 0) : new KvTxn();
            return kv.CommitAsync(txn.Put(key, port).Put("last-port", port));
        });
}

/// <summary>Copies each input. Bug: it has no handler for <see cref="KvCompacted"/>.</summary>
public sealed class CompactionIgnored : Worker
{
    public CompactionIgnored(KvContext kv)
        : base(kv)
    {
        ReceiveAsync<KvChanges>(changes => CopyAsync(changes.Items.Select(static change => change.Key)));
        if (IsFixed)
        {
            ReceiveAsync<KvCompacted>(gap => CopyAsync(gap.State.Range(Input).Select(static entry => entry.Key)));
        }

        Task CopyAsync(IEnumerable<KvBytes> keys) => kv.CommitAsync(keys.Aggregate(new KvTxn(), static (txn, key) => txn.Put($"out/{key}", "")));
    }
}

/// <summary>Counts the inputs. Bug: after an unknown outcome it adds the same input again.</summary>
public sealed class RetryNotIdempotent : Worker
{
    public RetryNotIdempotent(KvContext kv)
        : base(kv)
    {
        ForEachOpen(kv, AddAsync);

        async Task AddAsync(KvState state, string key)
        {
            var total = state.Get("total");
            var txn = IsFixed ? new KvTxn().IfMissing(key) : new KvTxn();
            try
            {
                await kv.CommitAsync(txn.IfUnchanged("total", total?.ModRevision ?? 0).Put(key, "").Put("total", $"{NumberOf(total) + 1}"));
            }
            catch (KvException failure) when (failure.IsOutcomeUnknown)
            {
                await AddAsync(await kv.ReadAsync(), key);
            }
        }
    }
}

/// <summary>Numbers the inputs. Bug: the last number is only in a field.</summary>
public sealed class StateInMemory : Worker
{
    private long _last;

    public StateInMemory(KvContext kv)
        : base(kv) => ForEachOpen(kv, (state, key) =>
        {
            _last = 1 + (IsFixed ? state.Count(Output) : _last);
            return kv.CommitAsync(new KvTxn().IfMissing(key).Put(key, $"{_last}"));
        });
}

/// <summary>Ships the orders that are open. Bug: an order may be cancelled between the read and the write.</summary>
public sealed class ReadThenWrite : Worker
{
    public ReadThenWrite(KvContext kv)
        : base(kv) => ForEachOpen(kv, (state, key) =>
        {
            var order = state.Get(key["out/".Length..])!.Value;
            var txn = IsFixed ? new KvTxn().IfUnchanged(order.Key, order.ModRevision) : new KvTxn();
            return kv.CommitAsync(txn.IfMissing(key).Put(key, order.Value));
        });
}
