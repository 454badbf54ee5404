using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace Kv.Actors.Settings;

/// <summary>Distinguishes the build for the .NET runtime from the native program, which contains only the code that it was compiled with.</summary>
internal static class RuntimeBuild
{
    /// <summary>Whether DLL files can be loaded. The native compiler treats it as false, and trims the code that it guards.</summary>
    [FeatureSwitchDefinition("Kv.LoadsCode")]
    [FeatureGuard(typeof(RequiresUnreferencedCodeAttribute))]
    [FeatureGuard(typeof(RequiresDynamicCodeAttribute))]
#pragma warning disable IL4000 // the analyzer cannot know that the native program's publish profile sets the switch
    public static bool LoadsCode => AppContext.TryGetSwitch("Kv.LoadsCode", out var loads) ? loads : RuntimeFeature.IsDynamicCodeSupported;
#pragma warning restore IL4000

    /// <summary>Creates the exception for a setting that the native program does not support.</summary>
    /// <param name="setting">Its key.</param>
    /// <param name="asked">The feature that the setting requires.</param>
    public static InvalidDataException Refuse(string setting, string asked) => new(
        $"A setting cannot be used: {setting} asks for {asked}, which the native program does not support: "
            + "use the build for the .NET runtime (`dotnet publish -c Release Kv.Gateway`)");
}
