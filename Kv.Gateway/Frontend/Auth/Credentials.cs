using Grpc.Core;
using Kv.Gateway.Grpc;
using Kv.Gateway.Http2.Calls;
using Kv.Gateway.Tls;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.Auth;

/// <summary>A client's proof of its name: at most one of a token, a password and a certificate. <see cref="Authenticator"/> checks it.</summary>
internal readonly struct Credentials
{
    private const string TokenHeader = "token", AuthorizationHeader = "authorization", GatewayHeader = "grpcgateway-accept", Bearer = "Bearer ";

    /// <summary>The token from a login.</summary>
    public string? Token { get; init; }

    public (string User, string Password)? Login { get; init; }

    /// <summary>The common name of a verified certificate, if certificates identify users.</summary>
    public string? CertificateName { get; private init; }

    /// <summary>Reads those of a call on either gRPC server or of the JSON API, where certificates are ignored as in etcd.</summary>
    public static Credentials Of(ServerCallContext call)
    {
        if ((call.Header(TokenHeader) ?? call.Header(AuthorizationHeader)) is { } token)
        {
            return OfHeader(token);
        }

        return call.Header(GatewayHeader) is null ? OfCertificate(call.Features()) : default;
    }

    /// <summary>Reads those of a call that has not reached its service.</summary>
    public static Credentials Of(ICallClient client)
    {
        if ((client.Header(TokenHeader) ?? client.Header(AuthorizationHeader)) is { Length: > 0 } token)
        {
            return OfHeader(token);
        }

        return OfCertificate((client as ICallTransport)?.Features ?? (client as HttpCallClient)?.Features);
    }

    /// <summary>Reads those of a request of the web UI, a command or a page.</summary>
    public static Credentials Of(HttpContext http) =>
        http.Request.Headers.Authorization is [{ Length: > 0 } token] ? OfHeader(token) : OfCertificate(http.Features);

    /// <param name="features">Those of a request or of its connection.</param>
    public static Credentials OfCertificate(IFeatureCollection? features) => new() { CertificateName = features?.Get<ClientCertificate>()?.CommonName };

    private static Credentials OfHeader(string token) => new() { Token = token.StartsWith(Bearer, StringComparison.Ordinal) ? token[Bearer.Length..] : token };
}
