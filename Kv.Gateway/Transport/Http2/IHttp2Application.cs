namespace Kv.Gateway.Http2;

/// <summary>Serves the requests of HTTP/2 connections.</summary>
internal interface IHttp2Application
{
    /// <summary>
    /// Lower-case names of the header fields that the application reads, besides gRPC's own. In a very long header list only these are sure to be kept.
    /// </summary>
    byte[][] KnownFields => [];

    /// <summary>Starts a request; its data is passed to the returned stream.</summary>
    /// <param name="head">The request's headers. The object is reused for the next request.</param>
    /// <param name="connection">Where the response goes.</param>
    /// <param name="stream">Number of the stream.</param>
    /// <returns>Null when the response was already sent.</returns>
    Http2Stream? Begin(RequestHead head, Http2Connection connection, int stream);

    /// <summary>Reports an unexpected exception from a request. Only its stream is reset, or its connection closed.</summary>
    void Failed(Exception failure);
}
