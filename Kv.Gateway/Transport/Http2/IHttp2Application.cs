namespace Kv.Gateway.Http2;

/// <summary>Serves the requests of HTTP/2 connections.</summary>
internal interface IHttp2Application
{
    /// <summary>Names of the header fields that it reads, in lower case, beside gRPC's own: of a very long head only these are sure to be kept.</summary>
    byte[][] KnownFields => [];

    /// <summary>Begins a request; its data are handed to the stream that is returned.</summary>
    /// <param name="head">The request's head, which is used again for the next one.</param>
    /// <param name="connection">Where the response goes.</param>
    /// <param name="stream">Number of the stream.</param>
    /// <returns>Null when the request was answered already.</returns>
    Http2Stream? Begin(RequestHead head, Http2Connection connection, int stream);

    /// <summary>Is told of a request that failed as none should; its stream is reset, the others go on.</summary>
    void Failed(Exception failure);
}
