using System.Diagnostics;
using Kv.Load.Workloads;
using Kv.Testing;

namespace Kv.Load.Nodes;

/// <summary>An API server's watch of one resource, which checks its events.</summary>
/// <remarks>Each write has its own revision. So if the revisions rise, and the events are as many as the writes, each event has arrived once.</remarks>
/// <param name="revision">The last revision that is known.</param>
internal sealed class ResourceWatch(long revision)
{
    private long _events;

    /// <summary>The number of events, without those of expired leases.</summary>
    public long Events => Interlocked.Read(ref _events);

    /// <summary>The first fault; null if there was none.</summary>
    public string? Fault { get; private set; }

    public Latencies Delays { get; } = new();

    /// <summary>Watches until the link is disposed, and continues on the next member after a failure.</summary>
    public async Task FollowAsync(Resource resource, MemberLink link)
    {
        while (true)
        {
            await link.CallAsync("/etcdserverpb.Watch/Watch", RequestFor(resource), Read, isStream: true);
            await MemberLink.PauseAsync();
        }
    }

    /// <summary>Checks a response, and returns the number of events so far.</summary>
    public long Read(ReadOnlySpan<byte> response)
    {
        for (var fields = new ProtoFields(response); fields.Next();)
        {
            if (fields.Field == 11)
            {
                Check(fields.Bytes);
            }
            else if (fields is { Field: 4, Number: not 0 })
            {
                Fault ??= "a watch was cancelled";
            }
        }

        return Events;
    }

    private void Check(ReadOnlySpan<byte> change)
    {
        var isDelete = ProtoFields.FindNumber(change, 1) != 0;
        var current = ProtoFields.Find(change, 2);
        var previous = ProtoFields.Find(change, 3);
        var next = ProtoFields.FindNumber(current, 3);
        var isExpiry = isDelete && ProtoFields.FindNumber(previous, 6) != 0;
        if (next < revision || (next == revision && !isExpiry))
        {
            Fault ??= $"revision {next} came after {revision}";
        }

        if (ProtoFields.FindNumber(current, 4) != 1 && ProtoFields.Find(previous, 5).IsEmpty)
        {
            Fault ??= $"revision {next} lacks its previous value";
        }

        if (!isDelete)
        {
            Delays.Add((long)Stopwatch.GetElapsedTime(TestValues.WriteOf(ProtoFields.Find(current, 5))).TotalNanoseconds);
        }

        revision = next;
        Interlocked.Add(ref _events, isExpiry ? 0 : 1);
    }

    private byte[] RequestFor(Resource resource)
    {
        var create = new Message(stackalloc byte[128]);
        create.Bytes(1, resource.Prefix);
        create.Bytes(2, resource.End);
        create.Number(3, revision + 1);
        create.Number(6, 1);                                   // prev_kv
        var request = new Message(stackalloc byte[160]);
        request.Bytes(1, create.Written);
        return request.Written.ToArray();
    }
}
