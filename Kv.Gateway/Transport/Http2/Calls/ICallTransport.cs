using System.Net;
using Grpc.Core;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.Http2.Calls;

/// <summary>The client of a call, whichever server the call came through.</summary>
internal interface ICallClient
{
    /// <summary>The client's address; null when it is not known.</summary>
    EndPoint? Remote { get; }

    /// <summary>The unary calls on the client's connection whose request has not arrived whole; 0 if the server cannot tell.</summary>
    int UnreceivedCalls => 0;

    /// <summary>The time for which a call that is just beginning has at least waited in its client and in the sockets.</summary>
    TimeSpan InputDelay => TimeSpan.Zero;

    /// <summary>A header of the request; null when it is not there.</summary>
    /// <param name="name">In lower case.</param>
    string? Header(string name);
}

/// <summary>Connects one gRPC call to its client: an HTTP/2 stream, or a request of the JSON API.</summary>
/// <remarks>Thread-safe. After the status has been sent, further sends have no effect.</remarks>
internal interface ICallTransport : ICallClient
{
    /// <summary>The features of the client's connection, such as its certificate.</summary>
    IFeatureCollection Features { get; }

    /// <summary>The request's headers without HTTP's and gRPC's own.</summary>
    Metadata Metadata();

    /// <summary>Whether memory is short and this client holds much of it, so that further responses must wait.</summary>
    bool IsBehind { get; }

    /// <summary>Whether the client's stream is reset or its connection is closing. Writes are then cancelled, possibly before the call is aborted.</summary>
    bool IsClosed => false;

    /// <summary>Accounts for memory held for the client; a negative number releases it.</summary>
    void Hold(long bytes);

    /// <summary>Like <see cref="Hold"/>, for a complete request until its call ends.</summary>
    void HoldRunning(long bytes) => Hold(bytes);

    /// <summary>Announces a large request, whose client the transport stops until it has memory for all of it. That is held until the release.</summary>
    /// <returns>False if the request cannot even wait. A transport that passes only whole requests is never asked.</returns>
    bool TryBeginUpload(int bytes) => false;

    /// <summary>Reports that bytes handed to <see cref="GrpcCall.Receive"/> were consumed, so that the client may send as many more.</summary>
    void Consume(int bytes);

    /// <summary>Has an object disposed when the last byte of the response is sent, or the call is cancelled; false if that is not possible.</summary>
    bool TryDisposeAfterResponse(IDisposable held) => false;

    /// <summary>Sends the response's headers. Without this they go with the first message, or with the status.</summary>
    void SendHeaders(Metadata headers);

    /// <summary>Sends a message with its prefix.</summary>
    /// <param name="message">May be reused as soon as this returns.</param>
    /// <param name="isFollowed">Whether another message follows at once, so that the flush can wait.</param>
    /// <returns>Completes when the client can take more; cancelled when it has disconnected.</returns>
    Task SendMessage(DataWriter message, bool isFollowed);

    /// <summary>Sends a unary response and the status OK.</summary>
    void SendOnlyMessage(DataWriter message, Metadata? trailers);

    /// <summary>Ends the response.</summary>
    void SendStatus(Status status, Metadata? trailers);

    /// <summary>
    /// Ends the response because the deadline passed while the service was running. As in grpc-go, an HTTP/2 stream is just reset, because clients know their
    /// deadline.
    /// </summary>
    /// <param name="status">The status, for transports that send one anyway.</param>
    void SendTimeout(Status status);

    /// <summary>Releases the call, as the service has returned.</summary>
    void Release();
}
