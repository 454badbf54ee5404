using System.Net;
using Grpc.Core;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.Http2.Calls;

/// <summary>The client of a call, whichever server the call came through.</summary>
internal interface ICallClient
{
    /// <summary>The client's address; null when it is not known.</summary>
    EndPoint? Remote { get; }

    /// <summary>A header of the request; null when it is not there.</summary>
    /// <param name="name">In lower case.</param>
    string? Header(string name);
}

/// <summary>Connects one gRPC call to its client: an HTTP/2 stream, or a request of the JSON API.</summary>
/// <remarks>Thread-safe. After the status nothing is sent any more, and calls change nothing.</remarks>
internal interface ICallTransport : ICallClient
{
    /// <summary>The features of the client's connection, such as its certificate.</summary>
    IFeatureCollection Features { get; }

    /// <summary>The request's headers without HTTP's and gRPC's own.</summary>
    Metadata Metadata();

    /// <summary>Whether memory is short and the client holds much of it, so that further answers have to wait.</summary>
    bool IsBehind { get; }

    /// <summary>Counts memory that is held for the client, or, when negative, no longer.</summary>
    void Hold(long bytes);

    /// <summary>Reports that bytes handed to <see cref="GrpcCall.Receive"/> were consumed, so that the client may send as many more.</summary>
    void Consume(int bytes);

    /// <summary>Sends the response's headers. Without this they go with the first message, or with the status.</summary>
    void SendHeaders(Metadata headers);

    /// <summary>Sends a message with its prefix.</summary>
    /// <param name="message">Not used any more when this returns.</param>
    /// <param name="isFollowed">Another one follows at once, so this one may wait for it.</param>
    /// <returns>Ends when the client can take more; cancelled when it has gone.</returns>
    Task SendMessage(DataWriter message, bool isFollowed);

    /// <summary>Sends the only message and the status OK.</summary>
    /// <returns>False when memory is too short for such a long message: nothing was sent.</returns>
    bool SendOnlyMessage(DataWriter message, Metadata? trailers);

    /// <summary>Ends the response.</summary>
    void SendStatus(Status status, Metadata? trailers);

    /// <summary>Ends the response because the deadline has passed while the service worked. As in grpc-go an HTTP/2 stream is reset then: clients know their deadline.</summary>
    /// <param name="status">For a client that is told by a status all the same.</param>
    void SendTimeout(Status status);

    /// <summary>Releases the call, as the service has returned.</summary>
    void Release();
}
