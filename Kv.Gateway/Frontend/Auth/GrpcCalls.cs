using Grpc.Core;
using Kv.Actors.Admission;
using Kv.Actors.Model;
using Kv.Actors.Overload;
using Kv.Gateway.AspNetCore;
using Kv.Gateway.Grpc;
using Kv.Gateway.Http2;
using Kv.Gateway.Http2.Calls;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.Auth;

/// <summary>Describes the calls of both gRPC servers and of the JSON API to the request gate.</summary>
internal static class GrpcCalls
{
    public static CallReader Reader { get; } = new(
        static call => ((ServerCallContext)call).PeerWithoutPort(), static call => ((ServerCallContext)call).CancellationToken, KvError.WriteNotStarted)
    {
        ConnectionOf = static call => ConnectionOf(((ServerCallContext)call).Features()),
        TimeOf = static call => TimeOf((ServerCallContext)call),
        TryDisposeAfterResponse = static (call, held) => TryDisposeAfterResponse((ServerCallContext)call, held),
    };

    /// <summary>Whether the gate sheds a read or write whose headers have just been read.</summary>
    public static bool Sheds(ICallClient client, bool isWrite, RequestGate gate)
    {
        var delay = client.InputDelay;
        var mayShedWrite = isWrite && gate.MayShedWrite(client.UnreceivedCalls);
        if (delay <= OverloadDetector.ShortWait && !mayShedWrite)
        {
            return false;
        }

        var time = new CallTime(MayGiveUp: true, GrpcTimeout.Find(client.Header(GrpcTimeout.Header)), delay);
        if (time.IsExpired && delay > OverloadDetector.ShortWait)
        {
            ReportExpired(client, isWrite, time, gate);
            return true;
        }

        var features = (client as ICallTransport)?.Features ?? (client as HttpCallClient)?.Features;
        if (ConnectionOf(features) is not { } connection)
        {
            return false;
        }

        return isWrite ? mayShedWrite && gate.ShedsWriteOf(connection, client.UnreceivedCalls, time) : gate.ShedsReadOf(connection, time);
    }

    /// <summary>A method of its own, so that other calls do not allocate the closure.</summary>
    private static void ReportExpired(ICallClient client, bool isWrite, in CallTime time, RequestGate gate) =>
        gate.Abandoned(isWrite, time, () => CallContextExtensions.MachineOf(client.Remote));

    private static ClientAccount? ConnectionOf(IFeatureCollection? features) =>
        features?.Get<IHttpRequestFeature>() is { } request && !HttpProtocol.IsHttp2(request.Protocol) ? null : features?.Get<ClientAccount>();

    private static CallTime TimeOf(ServerCallContext call)
    {
        if (call.WaitsForLock())
        {
            return CallTime.Patient;                           // its last write removes its key, also after the deadline
        }

        var deadline = call is GrpcCall own ? own.TimeLimit : call.Features()?.Get<CallTimes>()?.TimeLimit;
        return deadline is { } limit ? new CallTime(MayGiveUp: true, limit.Timeout, limit.Elapsed) : CallTime.Unknown;
    }

    private static bool TryDisposeAfterResponse(ServerCallContext call, IDisposable held)
    {
        if (call is GrpcCall own)
        {
            return own.TryDisposeAfterResponse(held);
        }

        var sender = call.Features()?.Get<MessageSender>();
        sender?.DisposeAfterResponse(held);
        return sender is not null;
    }
}
