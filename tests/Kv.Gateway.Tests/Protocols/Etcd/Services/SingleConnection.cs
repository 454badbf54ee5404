using Grpc.Net.Client;

namespace Kv.Gateway.Tests.Services;

/// <summary>Opens a channel whose calls all share one connection.</summary>
/// <remarks>
/// With its default handler, a channel sometimes opens a second connection for calls that begin while the first is being set up. The server's memory limits
/// and the order of requests apply to each connection.
/// </remarks>
internal static class SingleConnection
{
    public static GrpcChannel To(string url) => GrpcChannel.ForAddress(url, new GrpcChannelOptions
    {
        HttpHandler = new SocketsHttpHandler { EnableMultipleHttp2Connections = false },
        DisposeHttpClient = true,
        MaxReceiveMessageSize = null,
    });
}
