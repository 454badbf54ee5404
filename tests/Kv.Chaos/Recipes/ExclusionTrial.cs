using System.Globalization;
using Kv.Client;
using Kv.Client.Locks;

namespace Kv.Chaos.Recipes;

/// <summary>Checks a resource with a limited number of holders: the limit is never exceeded, and a former holder cannot write.</summary>
/// <param name="name">The recipe.</param>
/// <param name="endpoints">The members.</param>
/// <param name="seed">Decides what is drawn.</param>
/// <param name="places">How many may hold it.</param>
internal abstract class ExclusionTrial(string name, string[] endpoints, int seed, int places) : Trial(name, endpoints, seed)
{
    private readonly Lock _gate = new();
    private readonly List<(KvLockHandle Handle, bool Shares)> _holders = [];
    private int _written;
    private int _perhapsWritten;

    /// <summary>Time after which the slot of a dead process is free.</summary>
    protected static TimeSpan Ttl { get; } = TimeSpan.FromSeconds(3);

    /// <summary>Holds the resource for a while. An exclusive holder reads and then increments a counter, so a second holder would lose a count.</summary>
    /// <param name="kv">The holder's client.</param>
    /// <param name="held">What it holds.</param>
    /// <param name="shares">Whether other shared holders may hold it too.</param>
    /// <param name="stop">Ends it early.</param>
    protected async Task HoldAsync(KvClient kv, KvLockHandle held, bool shares, CancellationToken stop)
    {
        Enter(held, shares);
        for (var i = 0; i < 5 && held.IsHeld && !stop.IsCancellationRequested; i++)
        {
            var seen = await ReadAsync(kv);
            if (shares || places > 1)
            {
                continue;
            }

            try
            {
                var outcome = await kv.Transaction().If(held.StillHeld).Then(KvOperation.Put($"{Name}-count", $"{seen + 1}"))
                    .CommitOnceAsync(CancellationToken.None);
                _written += outcome.Succeeded ? 1 : 0;
            }
            catch (KvUnavailableException lost) when (lost.MayBeApplied)
            {
                _perhapsWritten++;
            }
        }
    }

    /// <summary>Compares the counter with what was written.</summary>
    protected async Task CheckCounterAsync()
    {
        await using var kv = Connect();
        var count = await ReadAsync(kv);
        if (count < _written || count > _written + _perhapsWritten)
        {
            Report($"{_written} writes succeeded and {_perhapsWritten} more may have, but the counter is {count}");
        }
    }

    private async Task<int> ReadAsync(KvClient kv) =>
        await AnsweredAsync(() => kv.GetAsync($"{Name}-count")) is { } entry ? int.Parse(entry.Value.ToString(), CultureInfo.InvariantCulture) : 0;

    /// <summary>Asks each handle in turn whether it is held, the new handle last. A handle that is held then was also held at the first query.</summary>
    private void Enter(KvLockHandle held, bool shares)
    {
        lock (_gate)
        {
            var others = _holders.Where(other => !(shares && other.Shares) && other.Handle.IsHeld).Select(static other => other.Handle.FencingToken).ToList();
            if (others.Count >= places && held.IsHeld)
            {
                Report($"held with fencing token {held.FencingToken} while those with {string.Join(", ", others)} hold it");
            }

            _holders.Add((held, shares));
            Show();
        }
    }
}
