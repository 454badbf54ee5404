using System.Runtime.CompilerServices;

namespace Kv.Client.Recipes;

/// <summary>A group of processes that can see each other. Each member has a key that is deleted when its process ends.</summary>
/// <example><code>
/// var workers = new KvGroup(kv, "workers");
/// await using var me = await workers.JoinAsync(Environment.MachineName);
/// Console.WriteLine($"{(await workers.ListAsync()).Count} workers now");
/// await foreach (var members in workers.WatchAsync())
/// {
///     Console.WriteLine($"{members.Count} workers, {members[0].Value} is the oldest");
/// }
/// </code></example>
/// <param name="client">The cluster.</param>
/// <param name="name">Name of the group; its keys are <c>NAME/…</c>.</param>
/// <param name="ttl">Time until a crashed process is removed from the group; 10 s if not given.</param>
public sealed class KvGroup(KvClient client, string name, TimeSpan? ttl = null)
{
    private static readonly KvReadOptions _oldestFirst = new() { OrderBy = KvOrder.CreateRevision };
    private readonly string _folder = name + "/";

    /// <summary>Joins the group.</summary>
    /// <param name="value">A value that the others can read, such as a name or an address.</param>
    public async Task<KvMembership> JoinAsync(KvBytes value, CancellationToken cancellationToken = default) =>
        (await EnterAsync("", value, cancellationToken).ConfigureAwait(false)).Membership;

    /// <summary>Reads the members, the oldest first. <see cref="KvEntry.CreateRevision"/> is a number that is higher for each new member.</summary>
    public async Task<IReadOnlyList<KvEntry>> ListAsync(CancellationToken cancellationToken = default)
    {
        var entries = await client.ListAsync(KvRange.Prefix(_folder), _oldestFirst, cancellationToken).ConfigureAwait(false);
        return [.. entries.Where(IsMember)];
    }

    /// <summary>Returns the members, the oldest first, now and after each change.</summary>
    public async IAsyncEnumerable<IReadOnlyList<KvEntry>> WatchAsync([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        var members = new Dictionary<KvBytes, KvEntry>();
        await foreach (var batch in client.WatchBatchesAsync(
            KvRange.Prefix(_folder), new KvWatchOptions { IncludeExisting = true }, cancellationToken).ConfigureAwait(false))
        {
            if (batch.IsReset)
            {
                members.Clear();
            }

            var hasChanged = batch.IsReset;
            foreach (var change in batch)
            {
                if (change.Kind == KvEventKind.Put && IsMember(change.Entry))
                {
                    members[change.Key] = change.Entry;
                    hasChanged = true;
                }
                else
                {
                    hasChanged |= members.Remove(change.Key);
                }
            }

            if (hasChanged)
            {
                yield return [.. members.Values.OrderBy(static member => member.CreateRevision)];
            }
        }
    }

    /// <summary>Whether a key under the prefix is a member, and not one of a group <c>NAME/OTHER</c>. The keys of other tools may contain slashes.</summary>
    internal bool IsMember(KvEntry entry)
    {
        var rest = entry.Key.ToString()[_folder.Length..];
        var isNamedAfterLease = entry.LeaseId != 0 && rest.EndsWith($"{entry.LeaseId:x}", StringComparison.Ordinal);
        return !isNamedAfterLease || !rest.Contains('/', StringComparison.Ordinal);
    }

    /// <summary>Joins the group, and reads all members' keys in the same transaction.</summary>
    /// <param name="begin">The prefix of its key, to which the lease id is appended.</param>
    /// <param name="value">The value that the other members can read.</param>
    internal async Task<(KvMembership Membership, KvEntryList Members)> EnterAsync(string begin, KvBytes value, CancellationToken cancellationToken)
    {
        while (true)
        {
            var lease = await client.GrantLeaseAsync(ttl ?? TimeSpan.FromSeconds(10), cancellationToken).ConfigureAwait(false);
            try
            {
                KvBytes key = $"{_folder}{begin}{lease.Id:x}";
                var members = await client.CreateAsync(_folder, key, value, lease, cancellationToken).ConfigureAwait(false);
                var created = members.First(member => member.Key == key).CreateRevision;
                lease.LoseWith(key, entry => entry.CreateRevision == created);
                return (new KvMembership(lease, key, created), members);
            }
            catch (KvLeaseNotFoundException)
            {
                await lease.DisposeAsync().ConfigureAwait(false);      // it expired while no server answered: retry with a new lease
            }
            catch
            {
                await lease.DisposeAsync().ConfigureAwait(false);
                throw;
            }
        }
    }
}

/// <summary>Membership in a group. Disposing of it leaves the group.</summary>
/// <example><code>
/// await using var worker = await new KvGroup(kv, "workers").JoinAsync("10.0.0.1");
/// while (worker.IsHeld)
/// {
///     Console.WriteLine($"worker {worker.Number}, known by {worker.Key}");
///     await WorkAsync(worker.Lost);
/// }
/// </code></example>
public sealed class KvMembership : IAsyncDisposable
{
    private readonly KvLease _lease;

    internal KvMembership(KvLease lease, KvBytes key, long number) => (_lease, Key, Number) = (lease, key, number);

    /// <summary>The member's key.</summary>
    public KvBytes Key { get; }

    /// <summary>A number that is higher for each new member: the revision at which the key was created.</summary>
    public long Number { get; }

    /// <summary>Cancelled when the others may no longer see this member. Join again to continue.</summary>
    public CancellationToken Lost => _lease.Lost;

    /// <summary>Whether the others still see this member. This is reliable even after the process was paused.</summary>
    public bool IsHeld => _lease.IsHeld;

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _lease.DisposeAsync();
}
