using System.Buffers;
using System.IO.Pipelines;
using System.Net.WebSockets;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.Json;

/// <summary>
/// A JSON API request over a WebSocket. Each received message is an object of the request body, and each sent message is a line of the response.
/// </summary>
internal static class WebSocketCall
{
    /// <summary>Time that a client has to confirm the close.</summary>
    private static readonly TimeSpan _closeTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Serves one WebSocket connection.</summary>
    /// <param name="http">The upgrade request.</param>
    /// <param name="answer">The handler of JSON requests.</param>
    public static async Task RunAsync(HttpContext http, RequestDelegate answer)
    {
        // Browsers cannot set headers of WebSockets, so a token comes as the second of two subprotocols, "Bearer, TOKEN".
        var protocols = http.WebSockets.WebSocketRequestedProtocols;
        IHeaderDictionary headers = new HeaderDictionary();
        foreach (var (name, value) in http.Request.Headers)
        {
            headers[name] = value;
        }

        if (protocols is ["Bearer", var token])
        {
            headers.Authorization = $"Bearer {token}";
        }

        using var socket = await http.WebSockets.AcceptWebSocketAsync(protocols.FirstOrDefault()).ConfigureAwait(false);
        var (requests, answers) = (new Pipe(), new Pipe());
        using var left = CancellationTokenSource.CreateLinkedTokenSource(http.RequestAborted);
        var receiving = ReceiveAsync(socket, requests.Writer, left);
        var running = AnswerAsync(Request(http, headers, requests.Reader, answers.Writer, left.Token), answers.Writer, answer, socket);

        // A truncated message breaks the connection, so a message in flight gets time to finish when the client closes.
        using var sending = new CancellationTokenSource();
        using var leaving = left.Token.UnsafeRegister(static sending => ((CancellationTokenSource)sending!).CancelAfter(_closeTimeout), sending);
        try
        {
            await SendAsync(socket, answers.Reader, left.Token, sending.Token).ConfigureAwait(false);
        }
        catch (Exception gone) when (IsEnd(gone))
        {
            await left.CancelAsync().ConfigureAwait(false);    // the client has disconnected
        }

        await answers.Reader.CompleteAsync().ConfigureAwait(false);
        await CloseAsync(socket, receiving).ConfigureAwait(false);
        await running.ConfigureAwait(false);
    }

    /// <summary>
    /// Builds an HTTP request from the messages. It has its own headers, bodies and lifetime, and shares the other features, such as the certificate, with the
    /// upgrade request.
    /// </summary>
    private static DefaultHttpContext Request(HttpContext http, IHeaderDictionary headers, PipeReader body, PipeWriter answer, CancellationToken left)
    {
        var features = new FeatureCollection(http.Features);
        features.Set<IHttpRequestFeature>(new HttpRequestFeature
        {
            Method = HttpMethods.Post,
            Scheme = http.Request.Scheme,
            Path = http.Request.Path.Value!,
            Protocol = HttpProtocol.Http11,
            Headers = headers,
            Body = body.AsStream(),
        });
        features.Set<IHttpResponseFeature>(new HttpResponseFeature());
        features.Set<IHttpResponseBodyFeature>(new StreamResponseBodyFeature(answer.AsStream()));
        features.Set<IHttpRequestLifetimeFeature>(new HttpRequestLifetimeFeature { RequestAborted = left });
        var request = new DefaultHttpContext(features);
        features.Set<IRequestBodyPipeFeature>(new RequestBodyPipeFeature(request));
        return request;
    }

    private static async Task AnswerAsync(HttpContext request, PipeWriter answers, RequestDelegate answer, WebSocket socket)
    {
        try
        {
            await answer(request).ConfigureAwait(false);
            await request.Response.CompleteAsync().ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is IOException || (failure is OperationCanceledException && !request.RequestAborted.IsCancellationRequested))
        {
            socket.Abort();                                    // a partly sent message must not look complete
            throw;
        }
        finally
        {
            await answers.CompleteAsync().ConfigureAwait(false);
        }
    }

    private static bool IsEnd(Exception failure) => failure is WebSocketException or OperationCanceledException;

    /// <summary>Closes the connection and waits for the client's confirmation, with a time limit.</summary>
    private static async Task CloseAsync(WebSocket socket, Task receiving)
    {
        using var timeout = new CancellationTokenSource(_closeTimeout);
        try
        {
            if (socket.State is WebSocketState.Open or WebSocketState.CloseReceived)
            {
                await socket.CloseOutputAsync(WebSocketCloseStatus.NormalClosure, null, timeout.Token).ConfigureAwait(false);
            }

            await receiving.WaitAsync(timeout.Token).ConfigureAwait(false);
        }
        catch (Exception gone) when (IsEnd(gone))
        {
            socket.Abort();
            await receiving.ConfigureAwait(false);
        }
    }

    /// <summary>Passes on the client's messages until it disconnects, which ends the request.</summary>
    private static async Task ReceiveAsync(WebSocket socket, PipeWriter body, CancellationTokenSource left)
    {
        try
        {
            while (true)
            {
                var received = await socket.ReceiveAsync(body.GetMemory(), CancellationToken.None).ConfigureAwait(false);
                if (received.MessageType == WebSocketMessageType.Close)
                {
                    return;
                }

                body.Advance(received.Count);
                if (received.EndOfMessage)
                {
                    body.Write("\n"u8);
                }

                if ((await body.FlushAsync().ConfigureAwait(false)).IsCompleted)
                {
                    return;                                    // the response is complete, and the body is no longer read
                }
            }
        }
        catch (Exception gone) when (IsEnd(gone))
        {
            return;                                            // the connection broke, perhaps in mid-frame: same as a disconnect
        }
        finally
        {
            await left.CancelAsync().ConfigureAwait(false);
            await body.CompleteAsync().ConfigureAwait(false);
        }
    }

    private static async Task SendAsync(WebSocket socket, PipeReader answer, CancellationToken cancelReading, CancellationToken cancelSending)
    {
        var isWithin = false;                                  // whether a message is partly sent
        while (true)
        {
            var read = await answer.ReadAsync(cancelReading).ConfigureAwait(false);
            var rest = read.Buffer;
            while (!rest.IsEmpty)
            {
                var piece = rest.First;
                var line = piece.Span.IndexOf((byte)'\n');
                var (length, used) = line < 0 ? (piece.Length, piece.Length) : (line, line + 1);
                await socket.SendAsync(piece[..length], WebSocketMessageType.Text, endOfMessage: line >= 0, cancelSending).ConfigureAwait(false);
                isWithin = line < 0;
                rest = rest.Slice(used);
            }

            answer.AdvanceTo(rest.End);
            if (read.IsCompleted)
            {
                break;
            }
        }

        if (isWithin)
        {
            await socket.SendAsync(ReadOnlyMemory<byte>.Empty, WebSocketMessageType.Text, endOfMessage: true, cancelSending).ConfigureAwait(false);
        }
    }
}
