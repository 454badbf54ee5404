using System.Net;
using Grpc.Core;
using Kv.Actors.Model;
using Kv.Gateway.Http2.Calls;
using Kv.Gateway.Tls;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.Grpc;

/// <summary>Headers and client certificate of a call, the same on either gRPC server.</summary>
internal static class CallContextExtensions
{
    private static readonly object _connection = new();

    /// <summary>Returns a header of the request; null when it is missing.</summary>
    /// <param name="name">In lower case.</param>
    public static string? Header(this ServerCallContext context, string name) =>
        context is GrpcCall call ? call.Header(name) : context.RequestHeaders.GetValue(name);

    /// <summary>Returns the user named by the client's certificate; null when certificates do not identify users.</summary>
    public static string? CertificateName(this ServerCallContext context) => context.Features()?.Get<ClientCertificate>()?.CommonName;

    /// <summary>Sets the features of the client's connection, for a call that did not come through <see cref="GrpcServer"/>.</summary>
    public static ServerCallContext With(this ServerCallContext context, IFeatureCollection features)
    {
        context.UserState[_connection] = features;
        return context;
    }

    /// <summary>Returns the features of the client's connection; null if they are not known.</summary>
    public static IFeatureCollection? Features(this ServerCallContext context) =>
        context is GrpcCall call ? call.Features : context.UserState.TryGetValue(_connection, out var features) ? (IFeatureCollection)features : null;

    /// <summary>Returns the account of the call's connection. On an application's own listener, the connection's first call creates it.</summary>
    public static ClientAccount AccountIn(this ServerCallContext context, MemoryAccount memory)
    {
        var features = context.Features();
        if (features?.Get<ClientAccount>() is { } own)
        {
            return own;
        }

        if (features?.Get<IConnectionItemsFeature>() is not { } connection)
        {
            return new ClientAccount(memory, context.Peer);
        }

        var lifetime = features.Get<IConnectionLifetimeFeature>();
        var created = new ClientAccount(memory, context.Peer)
        {
            Disconnect = lifetime is null ? null : () => ThreadPool.UnsafeQueueUserWorkItem(static evicted => evicted.Abort(), lifetime, preferLocal: false),
        };
        lock (connection)
        {
            connection.Items.TryAdd(memory, created);
            features.Set((ClientAccount)connection.Items[memory]!);
        }

        return features.GetRequiredFeature<ClientAccount>();
    }

    /// <summary>Whether a call stays open until it gets a lock or wins an election.</summary>
    public static bool WaitsForLock(this ServerCallContext context) => WaitsForLock(context.Method);

    /// <summary>Whether the calls of a method, given by its path, do so.</summary>
    public static bool WaitsForLock(string method) => method is "/v3lockpb.Lock/Lock" or "/v3electionpb.Election/Campaign";

    /// <summary>Returns the client's machine, such as <c>ipv4:10.0.0.1</c>.</summary>
    public static string PeerWithoutPort(this ServerCallContext context) => WithoutPort(context.Peer);

    /// <summary>Returns the same for an address.</summary>
    public static string MachineOf(EndPoint? client) => WithoutPort(GrpcCall.PeerOf(client));

    private static string WithoutPort(string peer)
    {
        var colon = peer.LastIndexOf(':');
        return colon < 0 ? peer : peer[..colon];
    }
}
