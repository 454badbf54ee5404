using Google.Protobuf;

namespace Kv.Actors.Protos.Internal;

// ToString hides the token's secret.

public partial class InternalAuthenticateRequest : ICustomDiagnosticMessage
{
    /// <inheritdoc/>
    public string ToDiagnosticString() => nameof(InternalAuthenticateRequest);
}
