using System.IO.Pipelines;

namespace Kv.Gateway.Kestrel;

/// <summary>A connection's transport, in which a middleware has replaced one direction or both.</summary>
internal sealed record DuplexPipe(PipeReader Input, PipeWriter Output) : IDuplexPipe;
