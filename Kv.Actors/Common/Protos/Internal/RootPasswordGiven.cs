using Google.Protobuf;

namespace Kv.Actors.Protos.Internal;

// ToString hides the password's hashes.

public partial class RootPasswordGiven : ICustomDiagnosticMessage
{
    /// <inheritdoc/>
    public string ToDiagnosticString() => nameof(RootPasswordGiven);
}
