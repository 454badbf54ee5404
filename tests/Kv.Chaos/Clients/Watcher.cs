using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Chaos.Servers;
using Kv.Testing.History;

namespace Kv.Chaos.Clients;

/// <summary>A client that watches a range of keys and changes the member when a stream breaks, when it lags, and at random.</summary>
/// <param name="context">The run.</param>
/// <param name="log">What it saw.</param>
/// <param name="seed">Decides when it moves.</param>
/// <param name="lagging">It pauses between two watches, so that its next start revision may have been compacted.</param>
internal sealed class Watcher(ClientContext context, WatchLog log, int seed, bool lagging = false)
{
    private readonly Random _random = new(seed);
    private long _next = log.Next;

    /// <summary>The events that it got.</summary>
    public WatchLog Log => log;

    /// <summary>The first revision that it has not seen yet.</summary>
    public long Next => Interlocked.Read(ref _next);

    /// <summary>Watches until cancelled.</summary>
    public async Task RunAsync(CancellationToken cancellation)
    {
        var members = context.Connect(log.Name);
        try
        {
            for (var at = _random.Next(members.Length); !cancellation.IsCancellationRequested; at = (at + 1) % members.Length)
            {
                using var shift = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
                shift.CancelAfter(TimeSpan.FromSeconds(_random.Next(3, 12)));
                await WatchAsync(members[at], shift.Token);
                var rest = lagging && !context.Faults.IsCancellationRequested ? TimeSpan.FromSeconds(_random.Next(2, 12)) : context.Pace * 5;
                await ClientContext.RestAsync(_random, rest, cancellation);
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

    private async Task WatchAsync(MemberClient member, CancellationToken shift)
    {
        try
        {
            using var stream = member.Watch.Watch(new CallOptions(cancellationToken: shift));
            await stream.RequestStream.WriteAsync(new WatchRequest
            {
                CreateRequest = new WatchCreateRequest
                {
                    Key = KvWire.Bytes(log.Key),
                    RangeEnd = KvWire.Bytes(log.End),
                    StartRevision = log.Next,
                    PrevKv = log.PrevKv,
                    ProgressNotify = true,
                },
            }, shift);
            log.Open(member.Connection);
            var asked = 0;
            while (await stream.ResponseStream.MoveNext(shift))
            {
                var response = stream.ResponseStream.Current;
                if (response.Canceled)
                {
                    Canceled(response);
                    return;
                }

                if (!response.Created)
                {
                    log.Add(new WatchBatch(context.History.Mark(), response.Header.Revision, [.. response.Events.Select(KvWire.From)], response.Fragment));
                    Interlocked.Exchange(ref _next, log.Next);
                }

                if (context.Kind.ProgressIsTrue() && ++asked % 20 == 1)
                {
                    await stream.RequestStream.WriteAsync(new WatchRequest { ProgressRequest = new WatchProgressRequest() }, shift);
                }
            }
        }
        catch (Exception broken) when (broken is RpcException or IOException or HttpRequestException or OperationCanceledException)
        {
            // The member is gone, or it is time to switch members. The next watch starts where this one ended.
        }
    }

    private void Canceled(WatchResponse response)
    {
        if (response.CompactRevision > 0)
        {
            log.Compacted(response.CompactRevision);
            Interlocked.Exchange(ref _next, log.Next);
        }
    }
}
