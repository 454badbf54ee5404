using System.Text.Json;
using Grpc.Core;
using Kv.Gateway.Config;
using Kv.Gateway.Undo;

namespace Kv.Gateway.Commands.Undo;

/// <summary>Calls the undo endpoints of a cluster.</summary>
/// <param name="endpoints">The members.</param>
/// <param name="options">The request timeout limits the time between two lines of a response.</param>
/// <param name="report">Receives the progress, and the failures of members that are passed over.</param>
/// <param name="clock">Limits the rate of progress reports.</param>
internal sealed class UndoClient(IReadOnlyList<Uri> endpoints, EtcdClientOptions options, Action<string> report, TimeProvider clock) : IDisposable
{
    private static readonly TimeSpan _reportInterval = TimeSpan.FromSeconds(5);

    private readonly CommandClient _client = new(endpoints, options, report, "it has no undo, so it is not the HTTP client URL of KvActors 0.2.0 or later");

    /// <summary>Makes a call, beginning at the member that answered the last one.</summary>
    /// <exception cref="RpcException">A member refused the call, or none was available.</exception>
    /// <exception cref="IOException">A certificate's file cannot be read.</exception>
    /// <exception cref="InvalidDataException">A file holds no certificate or key.</exception>
    public Task<UndoReport> CallAsync(string path, UndoRequest request)
    {
        _client.Disconnect();                                  // a token may expire while the user reads the preview
        long? reported = null;
        return _client.CallAsync(path, JsonSerializer.SerializeToUtf8Bytes(request, UndoWire.Default.UndoRequest), line =>
        {
            switch (JsonSerializer.Deserialize(line, UndoWire.Default.UndoLine))
            {
                case { Error: { } failure }:
                    throw _client.Refusal(failure);
                case { Result: { Plan: not null, Groups: not null } result }:
                    return result;
                case { Result.Progress: { } progress } when reported is null || clock.GetElapsedTime(reported.Value) >= _reportInterval:
                    reported = clock.GetTimestamp();
                    report($"{progress} ...");
                    break;
            }

            return null;
        });
    }

    /// <inheritdoc/>
    public void Dispose() => _client.Dispose();
}
