using System.IO.Pipelines;
using System.Net;

namespace Kv.Chaos.Pressure.Shapes;

/// <summary>A shape whose calls are HTTP requests: gRPC, etcd's JSON API, or Consul's.</summary>
internal abstract class HttpShape(Crowd crowd, string description) : Shape(crowd, description)
{
    /// <summary>Creates a request, whose content is a <see cref="Body"/> if it has any.</summary>
    protected abstract HttpRequestMessage CreateRequest(PressureMember member, Call call, CancellationToken cancellation);

    /// <summary>Reads a response with the status 200 to its end, checks its values, and returns the outcome.</summary>
    protected abstract Task<string> ReadAsync(HttpResponseMessage response, PipeReader body, Load load, CancellationToken cancellation);

    protected override async Task RunClientAsync(Load load, PressureMember member, int client)
    {
        using var http = new HttpMessageInvoker(load.Cluster.CreateHandler(client));
        await Task.WhenAll(Enumerable.Range(0, Crowd.CallsEach).Select(_ => RepeatAsync(load, () => CallAsync(load, member, http))));
    }

    private async Task<string> CallAsync(Load load, PressureMember member, HttpMessageInvoker http)
    {
        using var cancel = CancellationTokenSource.CreateLinkedTokenSource(load.End);
        if (Crowd.Manner == Manner.Impatient)
        {
            cancel.CancelAfter(Patience);
        }

        var call = load.NextCall();
        using var request = CreateRequest(member, call, cancel.Token);
        try
        {
            using var response = await http.SendAsync(request, cancel.Token);
            var outcome = await ReceiveAsync(response, load, cancel.Token);
            load.Evidence.Failed(call.Write, outcome);
            return outcome;
        }
        finally
        {
            await cancel.CancelAsync();                        // ends a body that stays open
        }
    }

    private async Task<string> ReceiveAsync(HttpResponseMessage response, Load load, CancellationToken cancellation)
    {
        if (response.StatusCode != HttpStatusCode.OK)
        {
            return $"{(int)response.StatusCode} {await response.Content.ReadAsStringAsync(cancellation)}".TrimEnd();
        }

        if (Crowd.Manner == Manner.StopsReading)
        {
            await load.WaitForEndAsync();
            return "stalled";
        }

        var stream = await response.Content.ReadAsStreamAsync(cancellation);
        var body = PipeReader.Create(stream, new StreamPipeReaderOptions(bufferSize: 32 * 1024));
        try
        {
            return await ReadAsync(response, body, load, cancellation);
        }
        finally
        {
            await body.CompleteAsync();
        }
    }

    /// <summary>A request's content.</summary>
    /// <param name="isOpen">Whether it stays open after its bytes, as a stream of requests does.</param>
    /// <param name="hasLength">Whether the request declares its length.</param>
    protected sealed class Body(byte[] bytes, Manner manner, bool isOpen, bool hasLength, CancellationToken end) : HttpContent
    {
        protected override async Task SerializeToStreamAsync(Stream stream, TransportContext? context)
        {
            var isCut = manner == Manner.StopsSending;
            await stream.WriteAsync(bytes.AsMemory(0, isCut ? bytes.Length / 2 : bytes.Length), end);
            if (isCut || isOpen)
            {
                await stream.FlushAsync(end);
                await Task.Delay(Timeout.Infinite, end);
            }
        }

        protected override bool TryComputeLength(out long length)
        {
            length = bytes.Length;
            return hasLength;
        }
    }
}
