using Kv.Persistence.Objects;
using Kv.Simulation.Machines;
using Kv.Testing;

namespace Kv.Simulation.ContinuousBackups;

/// <summary>A process's client of the bucket. A request that has been sent takes effect even if its process ends or cancels it.</summary>
internal sealed class SimBucketClient(SimBucket bucket, SimProcess process) : IObjectStore
{
    private readonly SimWorld _world = process.Machine.World;

    public string Location => MemoryObjectStore.Url;

    public Task PutAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancel)
    {
        var copy = content.ToArray();
        return SendAsync($"put {name}", _ =>
        {
            _world.Trace?.Write($"n{process.Machine.Number} uploads {name}");
            var replaced = bucket.Objects.GetValueOrDefault(name);
            bucket.Objects[name] = bucket.Rewrite(name, copy);
            if (bucket.Damage.Upload(name))
            {
                _world.Trace?.Write($"FAULT {name} is damaged");
                _world.Count(BackupEvents.DamagedUpload);
            }

            bucket.Stored(name, replaced);
            return true;
        }, cancel);
    }

    public Task<byte[]?> GetAsync(string name, CancellationToken cancel) =>
        SendAsync<byte[]?>($"get {name}", _ => bucket.Objects.TryGetValue(name, out var content) ? [.. content] : null, cancel);

    public Task<IReadOnlyList<ObjectEntry>> ListAsync(string folder, string after, CancellationToken cancel) => SendAsync<IReadOnlyList<ObjectEntry>>(
        $"list {folder} {after}",
        _ =>
        [
            .. bucket.Objects.Where(pair => pair.Key.StartsWith(folder, StringComparison.Ordinal) && string.CompareOrdinal(pair.Key, after) > 0)
                .Select(static pair => new ObjectEntry(pair.Key, pair.Value.Length)).Where(entry => bucket.IsListed(entry.Name))
                .OrderBy(static entry => entry.Name, StringComparer.Ordinal),
        ],
        cancel);

    public Task<IReadOnlyList<string>> ListFoldersAsync(CancellationToken cancel) => SendAsync<IReadOnlyList<string>>(
        "list", _ => [.. bucket.Objects.Keys.Select(static name => name.Split('/')[0]).Distinct().Order(StringComparer.Ordinal)], cancel);

    public Task DeleteAsync(IReadOnlyList<string> names, CancellationToken cancel) => SendAsync($"delete {names.Count}", fails =>
    {
        foreach (var name in names)
        {
            if ((!fails || bucket.Random.NextBool(0.5)) && bucket.Objects.TryRemove(name, out _))
            {
                _world.Trace?.Write($"n{process.Machine.Number} deletes {name}");
                bucket.Deleted(name);
            }
        }

        return true;
    }, cancel);

    public void Dispose()
    {
        // The objects outlive their clients.
    }

    /// <param name="effect">Runs when the request arrives, and is told whether the caller will see an error.</param>
    private Task<T> SendAsync<T>(string request, Func<bool, T> effect, CancellationToken cancel)
    {
        if (cancel.IsCancellationRequested)
        {
            return Task.FromCanceled<T>(cancel);
        }

        var (done, route, random) = (new TaskCompletionSource<T>(), process.Machine.BucketRoute, bucket.Random);
        var fault = route.Fault;
        var fails = fault is BucketFault.Unreachable or BucketFault.Hangs || (fault == BucketFault.Flaky && random.NextBool(0.5));
        var hasEffect = !fails || (fault == BucketFault.Flaky && random.NextBool(0.6));
        var (there, back) = (Latency(fault), fault == BucketFault.Hangs ? TimeSpan.FromSeconds(random.NextInt(5, 31)) : Latency(fault));
        if (fault != BucketFault.None)
        {
            route.DisturbedUntil = Math.Max(route.DisturbedUntil, _world.Timeline.Now + (there + back).Ticks);
        }

        var registration = cancel.Register(() => process.Queue(() => done.TrySetCanceled(cancel)));
        _world.Timeline.After(there, () =>
        {
            _world.Happened(Happening.Deliver, process.Machine.Number, Fingerprint.Of(request), (long)fault);
            var result = hasEffect ? effect(fails) : default!;
            process.After(back, Happening.Work, () =>
            {
                registration.Dispose();
                _ = fails ? done.TrySetException(new IOException($"{Location} has failed: {fault}")) : done.TrySetResult(result);
            });
        });
        return done.Task;
    }

    private TimeSpan Latency(BucketFault fault) => TimeSpan.FromMilliseconds(bucket.Random.NextInt(1, fault == BucketFault.Slow ? 3000 : 30));
}
