using System.Globalization;
using Kv.Gateway.Logging;

namespace Kv.Gateway.Hosting.Discovery;

/// <summary>Finds the other members of a new cluster through a discovery service: registers this member, and waits until all have registered.</summary>
/// <param name="registry">The service's registry for the cluster.</param>
/// <param name="log">Logs the progress.</param>
/// <param name="clock">For the pauses between attempts.</param>
internal sealed class ClusterDiscovery(IDiscoveryRegistry registry, ILogger log, TimeProvider clock)
{
    private const int MaxDoublings = 8;

    /// <summary>Joins the cluster.</summary>
    /// <param name="id">This member's id in hex.</param>
    /// <param name="urls">Its name and peer URLs, <c>NAME=URL,NAME=URL</c>.</param>
    /// <returns>All members in the form of <c>--initial-cluster</c>.</returns>
    /// <exception cref="IOException">There is no such cluster, or it is full. The message is etcd's.</exception>
    public async Task<string> JoinAsync(string id, string urls)
    {
        await FindAsync(id).ConfigureAwait(false);             // check first, so that a surplus member does not register in a full cluster
        await RepeatAsync(async () =>
        {
            await registry.RegisterAsync(id, urls).ConfigureAwait(false);
            return true;
        }).ConfigureAwait(false);
        while (true)
        {
            var (size, members, revision) = await FindAsync(id).ConfigureAwait(false);
            log.DiscoveredPeers(members.Count, size);
            if (members.Count == size)
            {
                return string.Join(',', members.Select(static member => member.Urls));
            }

            await RepeatAsync(async () =>
            {
                await registry.WaitAsync(revision).ConfigureAwait(false);
                return true;
            }).ConfigureAwait(false);
        }
    }

    /// <summary>Reads the cluster's size and members. If too many have registered, returns the earliest.</summary>
    private Task<(int Size, IReadOnlyList<RegisteredMember> Members, long Revision)> FindAsync(string id) => RepeatAsync(async () =>
    {
        var text = await registry.ReadSizeAsync().ConfigureAwait(false) ?? throw new IOException("discovery: size key not found");
        if (!int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var size) || size == 0)
        {
            throw new IOException("discovery: size key is bad");
        }

        var (registered, revision) = await registry.ReadMembersAsync().ConfigureAwait(false);
        IReadOnlyList<RegisteredMember> members = [.. registered.OrderBy(static member => member.Order).Take(size)];
        return members.Count == size && members.All(member => member.Id != id)
            ? throw new IOException("discovery: cluster is full")
            : (size, members, revision);
    });

    /// <summary>Retries a call until the service responds, with a back-off of 2 s, 4 s and so on up to 256 s.</summary>
    private async Task<T> RepeatAsync<T>(Func<Task<T>> call)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return await call().ConfigureAwait(false);
            }
            catch (DiscoveryUnavailableException silent)
            {
                var pause = TimeSpan.FromSeconds(1 << Math.Min(attempt, MaxDoublings));
                log.DiscoveryRetried(silent.Message, pause);
                await Task.Delay(pause, clock).ConfigureAwait(false);
            }
        }
    }
}
