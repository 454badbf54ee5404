using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Node;
using Kv.Gateway.Diagnosis;

namespace Kv.Gateway.Ui;

/// <summary>A key prefix with a large share of the store's size or writes.</summary>
/// <param name="Prefix">The prefix, which ends with a slash.</param>
/// <param name="Keys">Number of keys.</param>
/// <param name="Bytes">Size of keys and values; null when there are too many keys to measure now.</param>
/// <param name="WritesPerMinute">Changes in the last minute; null until revision times are known.</param>
internal sealed record PrefixLoad(byte[] Prefix, long Keys, long? Bytes, double? WritesPerMinute);

/// <summary>Finds the prefixes with most bytes and most writes.</summary>
/// <remarks>
/// Sizes come from a scan of all keys in an immutable state, on a low-priority thread, at most every few minutes. Write rates come from the last minute of
/// history. So neither adds work to the write path, and the result is cached for all users for a few seconds.
/// </remarks>
internal sealed class PrefixUsage
{
    private const int MaxPrefixes = 10, MaxChanges = 10_000, MaxCounted = 20_000, MaxFolders = 1000;

    /// <summary>Changes in a period up to this length are counted as they are. Revision times are ten seconds apart, so a minute is not exact.</summary>
    private const double MaxCountedMinutes = 1.25;

    private static readonly TimeSpan _lifetime = TimeSpan.FromMinutes(5), _cacheTime = TimeSpan.FromSeconds(5),
        _firstScanWait = TimeSpan.FromMilliseconds(400), _minute = TimeSpan.FromMinutes(1);

    private readonly UiSetup _setup;
    private readonly CachedResult<IReadOnlyList<FolderSum>> _walk;
    private readonly CachedResult<IReadOnlyList<PrefixLoad>> _found;
    private IReadOnlyList<FolderSum>? _sizes;                  // from the last scan

    /// <summary>Sets up the caches; nothing is scanned until the first request.</summary>
    public PrefixUsage(UiSetup setup)
    {
        _setup = setup;
        _walk = new CachedResult<IReadOnlyList<FolderSum>>(WalkAsync, _lifetime, setup.Clock);
        _found = new CachedResult<IReadOnlyList<PrefixLoad>>(FindNowAsync, _cacheTime, setup.Clock);
    }

    /// <summary>Returns the heaviest prefixes. Until the first scan has finished, returns the top-level folders with the most keys.</summary>
    public Task<IReadOnlyList<PrefixLoad>> FindAsync() => _found.GetAsync();

    private async Task<IReadOnlyList<PrefixLoad>> FindNowAsync()
    {
        var kv = _setup.Node().PublishedState.Current.Kv;
        if (kv.Count(KeyRange.All) <= MaxCounted)              // small enough to scan each time, so a new store does not look empty for minutes
        {
            return await LowPriorityWork.RunAsync(() => Join(kv, WeighAll(kv))).ConfigureAwait(false);
        }

        var walk = _walk.GetAsync();
        if (_sizes is null && await Task.WhenAny(walk, Task.Delay(_firstScanWait, _setup.Clock)).ConfigureAwait(false) != walk)
        {
            return [.. FolderListing.Enumerate(kv, KeyAccess.All, [], null).Take(MaxFolders).Where(static folder => folder.Keys > 0)
                .OrderByDescending(static folder => folder.Keys).Take(MaxPrefixes)
                .Select(static folder => new PrefixLoad(folder.Name, folder.Keys, null, null))];
        }

        var sizes = _sizes ?? await walk.ConfigureAwait(false);
        return await LowPriorityWork.RunAsync(() => Join(kv, sizes)).ConfigureAwait(false);
    }

    /// <summary>Merges the largest prefixes with the most written prefixes.</summary>
    private IReadOnlyList<PrefixLoad> Join(MvccRoot kv, IReadOnlyList<FolderSum> sizes)
    {
        var changes = Changes(kv, _setup.Insight, _setup.Clock.GetUtcNow());
        var busy = new PrefixSums();
        foreach (var key in changes?.Keys ?? [])
        {
            busy.Add(key, 1);
        }

        var busiest = busy.Heaviest(MaxPrefixes).Where(folder => folder.Weight * MaxPrefixes >= changes?.Keys.Count);          // a tenth of all changes
        return [.. sizes.Concat(busiest).Select(static folder => folder.Prefix)
            .Where(static prefix => prefix.Length > 0)
            .DistinctBy(static prefix => Convert.ToBase64String(prefix))
            .Select(prefix => new PrefixLoad(
                prefix, kv.Count(KeyRange.Prefix(prefix)),
                sizes.FirstOrDefault(folder => folder.Prefix.AsSpan().SequenceEqual(prefix))?.Weight ?? Weigh(kv, prefix), changes?.PerMinute(prefix)))];
    }

    private async Task<IReadOnlyList<FolderSum>> WalkAsync()
    {
        var kv = _setup.Node().PublishedState.Current.Kv;
        var sizes = await LowPriorityWork.RunAsync(() => WeighAll(kv)).ConfigureAwait(false);
        _sizes = sizes;
        return sizes;
    }

    private static IReadOnlyList<FolderSum> WeighAll(MvccRoot kv)
    {
        var sums = new PrefixSums();
        kv.Find(KeyRange.All, version =>
        {
            sums.Add(version.Key, SizeOf(version));
            return false;
        });
        return sums.Overview(MaxPrefixes);
    }

    private static long? Weigh(MvccRoot kv, byte[] prefix)
    {
        var range = KeyRange.Prefix(prefix);
        if (kv.Count(range) > MaxCounted)
        {
            return null;
        }

        var sum = 0L;
        kv.Find(range, version =>
        {
            sum += SizeOf(version);
            return false;
        });
        return sum;
    }

    private static long SizeOf(KeyVersion version) => version.Key.Length + version.ValueLength;

    /// <summary>Samples the keys changed in the last minute, in key order; null when revision times are not known.</summary>
    private static Sample? Changes(MvccRoot kv, MemberInsight insight, DateTimeOffset now)
    {
        if ((insight.Times.At((now - _minute).ToUnixTimeMilliseconds()) ?? insight.Times.First) is not { } since)
        {
            return null;
        }

        var history = kv.History;
        var (from, minutes) = (history.IndexOf(since.Revision + 1), (now.ToUnixTimeMilliseconds() - since.At) / _minute.TotalMilliseconds);
        var step = Math.Max(1, (history.Count - from) / MaxChanges);
        var keys = new List<byte[]>();
        for (var i = from; i < history.Count; i += step)
        {
            keys.Add(history[i].Key);
        }

        keys.Sort(static (a, b) => a.AsSpan().SequenceCompareTo(b));
        return new Sample(keys, minutes < MaxCountedMinutes ? step : step / minutes);
    }

    private sealed record Sample(List<byte[]> Keys, double Each)
    {
        public double PerMinute(byte[] prefix) => Math.Round(Each * Keys.Count(key => key.AsSpan().StartsWith(prefix)));
    }
}
