using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Akka.Actor;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Peers;
using Kv.Actors.Requests;
using Kv.Actors.Tenants.Admission;
using Kv.Actors.Tenants.Scheduling;

namespace Kv.Actors.Tenants;

/// <summary>The calls about tenants between members. Thread-safe.</summary>
internal sealed partial class TenantPeers(RunningCore node)
{
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(1);

    private IEnumerable<ClusterMember> Others =>
        node.Setup.Member.PublishedState.Current.Members.All.Where(member => member.Id != node.Setup.Member.Status.Self);

    public void Serve(Action<TenantActivity> receive, Func<TenantLoad[]> loads)
    {
        node.Setup.Handlers.Serve(PeerRpc.TenantActivity, body =>
        {
            if (Parse(body, Wire.Default.TenantActivity) is { } activity)
            {
                receive(activity);
            }

            return Task.FromResult<PeerReply>(default);
        });
        node.Setup.Handlers.Serve(PeerRpc.TenantLoads, _ => node.Setup.Shared.Executor.Run(
            "tenant loads",
            () => new PeerReply(KvError.None, JsonSerializer.SerializeToUtf8Bytes(loads(), Wire.Default.TenantLoadArray)),
            CancellationToken.None));
    }

    /// <summary>Sends this member's activity to the others. A lost report is replaced by the next one.</summary>
    public void Announce(TenantActivity activity)
    {
        var body = JsonSerializer.SerializeToUtf8Bytes(activity, Wire.Default.TenantActivity);
        foreach (var member in Others.Where(member => node.Setup.Member.Connected.ConnectedSince(member.Id) is not null))
        {
            _ = CallAsync(member.Id, PeerRpc.TenantActivity, body, _timeout);
        }
    }

    /// <summary>Asks the other members for their loads, which are null for a member that does not answer.</summary>
    public Task<(ClusterMember Member, TenantLoad[]? Loads)[]> AskLoadsAsync(TimeSpan? timeout = null) => Task.WhenAll(Others.Select(async member =>
    {
        var reply = await CallAsync(member.Id, PeerRpc.TenantLoads, default, timeout ?? _timeout).ConfigureAwait(false);
        return (member, reply.Error == KvError.None ? Parse(reply.Body, Wire.Default.TenantLoadArray) : null);
    }));

    private static T? Parse<T>(ReadOnlyMemory<byte> body, JsonTypeInfo<T> type)
        where T : class
    {
        try
        {
            return JsonSerializer.Deserialize(body.Span, type);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private async Task<PeerReply> CallAsync(NodeId member, PeerRpc call, ReadOnlyMemory<byte> body, TimeSpan timeout)
    {
        var reply = node.Setup.Shared.Executor.Promise<PeerReply>();
        node.Actors.Peers.Tell(new PeerCommand.Call(member, call, body, reply), ActorRefs.NoSender);
        Task answered = reply.Task.WaitAsync(timeout, node.Setup.Shared.Clock);
        await answered.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        reply.TrySetResult(new PeerReply(KvError.Timeout, default));       // lets the actor that tracks the call forget it
        return await reply.Task.ConfigureAwait(false);
    }

    [JsonSourceGenerationOptions(
        PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
    [JsonSerializable(typeof(TenantActivity))]
    [JsonSerializable(typeof(TenantLoad[]))]
    private sealed partial class Wire : JsonSerializerContext;
}
