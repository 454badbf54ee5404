using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Chaos.Clients;

/// <summary>Compacts periodically, up to the revision that the given watchers have reached. They must lose nothing; a lagging watcher may.</summary>
internal sealed class Compactor(ClientContext context, IReadOnlyList<Watcher> ahead, int seed)
{
    private readonly Random _random = new(seed);
    private readonly HashSet<long> _requested = [];

    /// <summary>The revisions of all requests, including those whose outcome is unknown.</summary>
    public IReadOnlyCollection<long> Requested => _requested;

    /// <summary>Number of successful compactions.</summary>
    public int Done { get; private set; }

    /// <summary>Runs until the faults end.</summary>
    public async Task RunAsync()
    {
        var members = context.Connect("compactor");
        try
        {
            while (!context.Faults.IsCancellationRequested)
            {
                await ClientContext.RestAsync(_random, TimeSpan.FromSeconds(5), context.Faults);
                var revision = ahead.Min(static w => w.Next) - 1 - _random.Next(100);
                if (revision > 1 && !context.Faults.IsCancellationRequested)
                {
                    await CompactAsync(members[_random.Next(members.Length)], revision);
                }
            }
        }
        finally
        {
            foreach (var member in members)
            {
                member.Dispose();
            }
        }
    }

    private async Task CompactAsync(MemberClient member, long revision)
    {
        _requested.Add(revision);
        try
        {
            await member.Kv.CompactAsync(new CompactionRequest { Revision = revision }, new CallOptions(deadline: DateTime.UtcNow + ClientContext.Patience));
            Done++;
        }
        catch (RpcException)
        {
            // Already compacted, or the outcome is unknown. The next compaction goes further anyway.
        }
    }
}
